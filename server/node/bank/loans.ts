import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  dayOfOpening,
  formatDay,
  formatRate,
  Loan,
  openLoan,
  parseDay,
  parseRate,
  type Receipt,
  reverseRepayment,
  setLimit,
  standingOf,
} from '../../../bank/index.ts';
import { CorrectionKind } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { termsMessage } from './days.ts';
import { type Answerers, type Context, numberIn, statusOfWrite } from './fields.ts';

/** Higher parties belong to the ledger itself. */
const BORROWER_MAX = 2n ** 64n - 3n;

/** Each of these checks all fields before its first call to the ledger. */
export const LOAN_CALLS = {
  async openLoan(request, context) {
    const { product, margin, dueDay } = request;
    if (product === 0) throw invalid('product: missing; GetInstitution lists the products');
    if (dueDay > 31) throw invalid('due_day: must be 1 to 31');
    const asked = {
      party: borrowerIn(request),
      product,
      limit: numberIn('limit', request.limit),
      margin: margin === '' ? 0 : parseRate('margin', margin),
      dueDate: dueDay || 1,
    };
    const opened = await openLoan(await context.institution(), asked);
    const day = await dayOfOpening(opened.loan);
    return { ...receiptMessage({ ...opened, day }), accounts: accountsMessage(opened.loan) };
  },

  async getLoan(request, context) {
    const loan = await loanIn(request, context);
    const { contract } = loan;
    const standing = await standingOf(loan);
    const { terms, chargedThrough } = standing;
    return {
      loan: {
        product: contract.product,
        margin: formatRate(contract.margin),
        dueDay: contract.dueDate,
        firstDay: formatDay(contract.firstDay),
        ...(terms && { terms: termsMessage(terms) }),
        openDay: formatDay(standing.today),
        chargedThrough: chargedThrough < contract.firstDay ? '' : formatDay(chargedThrough),
        limit: `${standing.limit}`,
        undrawn: `${standing.undrawn}`,
        overLimit: `${standing.overLimit}`,
        principal: `${standing.principal}`,
        interestDue: `${standing.interest}`,
        feesDue: `${standing.fees}`,
        unchargedInterest: `${standing.uncharged}`,
        owed: `${standing.owed}`,
        current: `${standing.current}`,
        accounts: accountsMessage(loan),
      },
    };
  },

  async setLimit(request, context) {
    const order = { id: numberIn('id', request.id), limit: numberIn('limit', request.limit) };
    return receiptMessage(await setLimit(await loanIn(request, context), order));
  },

  async draw(request, context) {
    const order = orderIn(request, context);
    return receiptMessage(await bookDraw(await loanIn(request, context), order));
  },

  async repay(request, context) {
    const order = { ...orderIn(request, context), paysIn: request.payIn };
    const { paid, ...receipt } = await bookRepayment(await loanIn(request, context), order);
    return {
      ...receiptMessage(receipt),
      paidFees: `${paid.fees}`,
      paidInterest: `${paid.interest}`,
      paidPrincipal: `${paid.principal}`,
    };
  },

  async reverseRepayment(request, context) {
    const order = {
      id: numberIn('id', request.id),
      repaymentId: numberIn('repayment_id', request.repaymentId),
      ...noteOf(context),
    };
    const receipt = await reverseRepayment(await loanIn(request, context), order);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },

  async chargeFee(request, context) {
    const order = orderIn(request, context);
    return receiptMessage(await bookFee(await loanIn(request, context), order));
  },

  async correct(request, context) {
    if (request.kind === CorrectionKind.UNSPECIFIED)
      throw invalid('kind: missing; say whether it is a draw or a repayment');
    const kind = request.kind === CorrectionKind.DRAW ? 'draw' : 'repayment';
    const paysIn = request.payIn;
    if (kind === 'draw' && paysIn) throw invalid('pay_in: only a repayment has it; leave it out');
    const order = {
      ...orderIn(request, context),
      kind,
      paysIn,
      day: parseDay('day', request.day),
    } as const;
    return receiptMessage(await bookCorrection(await loanIn(request, context), order));
  },
} satisfies Partial<Answerers>;

function borrowerIn({ borrower }: { readonly borrower: string }): bigint {
  const party = numberIn('borrower', borrower);
  if (party < 1n || party > BORROWER_MAX) throw invalid('borrower: must be a party, 1 to 2^64-3');
  return party;
}

async function loanIn(request: { readonly borrower: string }, context: Context): Promise<Loan> {
  const party = borrowerIn(request);
  return Loan.load(await context.institution(), party);
}

function orderIn({ id, amount }: Readonly<Record<'id' | 'amount', string>>, context: Context) {
  return { id: numberIn('id', id), amount: numberIn('amount', amount), ...noteOf(context) };
}

function noteOf(context: Context) {
  const note = context.note();
  return note === undefined ? {} : { note };
}

function receiptMessage(receipt: Receipt) {
  return { status: statusOfWrite(receipt), day: formatDay(receipt.day) };
}

function accountsMessage(loan: Loan) {
  return {
    current: `${loan.account('current')}`,
    principal: `${loan.account('principal')}`,
    interestDue: `${loan.account('interestDue')}`,
    feesDue: `${loan.account('feesDue')}`,
    undrawn: `${loan.account('undrawn')}`,
  };
}
