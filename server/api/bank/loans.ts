import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  dayOfOpening,
  formatDay,
  Loan,
  openInstalmentLoan,
  openLoan,
  parseDay,
  parseRate,
  type Receipt,
  reverseRepayment,
  setLimit,
  writeOff,
} from '../../../bank/index.ts';
import { CorrectionKind, type OpenLoanRequest } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { type BankContext, type BankHandlers, numberIn, partyIn, statusOfWrite } from './fields.ts';
import { scheduleIn, withFieldNames } from './schedules.ts';

/**
 * Handlers of the Bank service's RPCs that open loans and book on them. Each parses all fields
 * before its first call to the ledger.
 */
export const LOAN_CALLS = {
  async openLoan(request, context) {
    if (request.product === 0) throw invalid('product: missing; GetInstitution lists the products');
    const open = request.schedule === undefined ? openLine : openWithSchedule;
    const opened = await open(request, context);
    const day = await dayOfOpening(opened.loan);
    return { ...receiptMessage({ ...opened, day }), accounts: accountsMessage(opened.loan) };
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
    const order = {
      ...orderIn(request, context),
      paysIn: request.payIn,
      lowersInstalment: request.lowerInstalment,
    };
    const { paid, recovered, ...receipt } = await bookRepayment(
      await loanIn(request, context),
      order,
    ).catch(withFieldNames);
    return {
      ...receiptMessage(receipt),
      paidFees: `${paid.fees}`,
      paidInterest: `${paid.interest}`,
      paidPrincipal: `${paid.principal}`,
      recovered: `${recovered}`,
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

  async writeOff(request, context) {
    const order = { id: numberIn('id', request.id), ...noteOf(context) };
    const receipt = await writeOff(await loanIn(request, context), order);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },
} satisfies Partial<BankHandlers>;

async function openLine(request: OpenLoanRequest, context: BankContext) {
  const { product, margin, dueDay, loan: number } = request;
  if (dueDay > 31) throw invalid('due_day: must be 1 to 31');
  if (request.rate !== '')
    throw invalid('rate: only an instalment loan has a fixed rate; give a schedule, or a margin');
  const params = {
    party: borrowerIn(request),
    number,
    product,
    limit: numberIn('limit', request.limit),
    margin: margin === '' ? 0 : parseRate('margin', margin),
    dueDate: dueDay || 1,
  };
  return openLoan(await context.institution(), params);
}

async function openWithSchedule(request: OpenLoanRequest, context: BankContext) {
  const { product, margin, rate, loan: number } = request;
  if (request.limit !== '') throw invalid('limit: not possible with a schedule; leave it out');
  if (request.dueDay !== 0) throw invalid('due_day: a schedule uses start_day; leave it out');
  const params = {
    party: borrowerIn(request),
    number,
    product,
    ...scheduleIn(request.schedule),
    ...(margin !== '' && { margin: parseRate('margin', margin) }),
    ...(rate !== '' && { fixedRate: parseRate('rate', rate) }),
  };
  return openInstalmentLoan(await context.institution(), params).catch(withFieldNames);
}

export function borrowerIn({ borrower }: { readonly borrower: string }): bigint {
  return partyIn('borrower', borrower);
}

export async function loanIn(
  request: { readonly borrower: string; readonly loan: number },
  context: BankContext,
): Promise<Loan> {
  const party = borrowerIn(request);
  return Loan.load(await context.institution(), party, request.loan);
}

function orderIn({ id, amount }: Readonly<Record<'id' | 'amount', string>>, context: BankContext) {
  return { id: numberIn('id', id), amount: numberIn('amount', amount), ...noteOf(context) };
}

export function noteOf(context: BankContext) {
  const note = context.note();
  return note === undefined ? {} : { note };
}

export function receiptMessage(receipt: Receipt) {
  return { status: statusOfWrite(receipt), day: formatDay(receipt.day) };
}

export function accountsMessage(loan: Loan) {
  return {
    current: `${loan.account('current')}`,
    principal: `${loan.account('principal')}`,
    interestDue: `${loan.account('interestDue')}`,
    feesDue: `${loan.account('feesDue')}`,
    undrawn: `${loan.account('undrawn')}`,
  };
}
