import { renamed, requestField } from '../../../bank/basics/error.ts';
import {
  BankError,
  cancelLoan,
  changeLoan,
  type FeeRefund,
  LoanImport,
  type NewTerms,
  parseDay,
  parseEvery,
  parseRate,
  previewChange,
  previewRepayment,
  type RunningLoan,
  refundFee,
  undoOrder,
  type Waiver,
  waive,
} from '../../../bank/index.ts';
import {
  BankStatus,
  type ImportLoanRequest,
  type NewLoanTerms,
  NewLoanTermsSchema,
  type RefundFeeRequest,
  type WaiveRequest,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import {
  type Answerers,
  type Context,
  numberIn,
  optionalNumberIn,
  partyIn,
  statusOfWrite,
} from './fields.ts';
import { loanIn, noteOf, receiptMessage } from './loans.ts';
import { scheduleMessage, withNamesOf } from './schedules.ts';

const ofTerms = withNamesOf('terms', NewLoanTermsSchema);
const ofRequest = withNamesOf('');

/** The calls by which a lender changes a loan, or brings one along. */
export const SERVICING_CALLS = {
  async changeLoan(request, context) {
    const terms = { ...termsIn(request.terms), id: numberIn('id', request.id), ...noteOf(context) };
    return receiptMessage(await changeLoan(await loanIn(request, context), terms).catch(ofTerms));
  },

  async previewChange(request, context) {
    const [terms, amount] = [termsIn(request.terms), optionalNumberIn('amount', request.amount)];
    const { lowersInstalment = false, ...others } = terms;
    if (amount !== undefined && Object.keys(others).length > 0)
      throw invalid(
        'amount: a repayment takes no terms but lower_instalment; preview one after the other',
      );
    const loan = await loanIn(request, context);
    const preview =
      amount === undefined
        ? previewChange(loan, terms)
        : previewRepayment(loan, { amount, paysIn: true, lowersInstalment });
    return { schedule: scheduleMessage(await preview.catch(ofTerms)) };
  },

  async waive(request, context) {
    const waiver = { ...reliefIn(request, context), debt: request.debt as Waiver['debt'] };
    const receipt = await waive(await loanIn(request, context), waiver).catch(ofRequest);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },

  async refundFee(request, context) {
    const refund = reliefIn(request, context);
    const receipt = await refundFee(await loanIn(request, context), refund).catch(ofRequest);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },

  async cancelLoan(request, context) {
    const order = { id: numberIn('id', request.id), ...noteOf(context) };
    return receiptMessage(await cancelLoan(await loanIn(request, context), order));
  },

  async undoOrder(request, context) {
    const orderId = optionalNumberIn('order_id', request.orderId);
    const order = { id: numberIn('id', request.id), orderId, ...noteOf(context) };
    return receiptMessage(await undoOrder(await loanIn(request, context), order).catch(ofRequest));
  },

  async importLoan(request, context) {
    return (await importAll([request], context, () => ''))[0]!;
  },

  async importLoans({ ledger, loans, key }, context) {
    const [first] = loans;
    if (first === undefined) throw invalid('loans: missing; give at least one');
    const other = loans.findIndex(
      (one) =>
        one.ledger !== ledger || one.against !== first.against || one.dryRun !== first.dryRun,
    );
    if (other >= 0)
      throw invalid(
        `loans[${other}]: must have the call's ledger, and against and dry_run as the first loan has them`,
      );
    const results = await importAll(loans, context, (i) => `loans[${i}].`, key || undefined);
    const { status } = results.find((one) => one.status === BankStatus.CREATED) ?? results[0]!;
    return { status, results };
  },
} satisfies Partial<Answerers>;

/** Checks all loans, and only then books any. A refusal names its field after the loan's `placeOf`. */
async function importAll(
  requests: readonly ImportLoanRequest[],
  context: Context,
  placeOf: (i: number) => string,
  key?: string,
) {
  const names = new Set<string>();
  const loans = requests.map((request, i) => {
    const loan = runningLoanIn(request, placeOf(i));
    if (names.add(`${loan.party}/${loan.number}`).size > i) return loan;
    throw invalid(`${placeOf(i)}loan: the call has this loan of the borrower twice; give it once`);
  });
  const { against, dryRun } = requests[0]!;
  const importing = await LoanImport.against(await context.institution(), against, key);
  const plans = (await importing.check(loans)).map((plan, i) => {
    if (plan instanceof BankError) throw renamed(plan, (own) => placeOf(i) + requestField(own));
    return plan;
  });
  const booked = dryRun ? null : await importing.book(loans);
  return plans.map(({ count, next, last }, i) => ({
    status: booked === null ? BankStatus.OK : statusOfWrite({ isNew: booked[i]! }),
    count,
    nextInstalment: `${next}`,
    lastInstalment: `${last}`,
  }));
}

function reliefIn(request: WaiveRequest | RefundFeeRequest, context: Context): FeeRefund {
  if (request.all && request.amount !== '') throw invalid('amount: give either this or all');
  return {
    id: numberIn('id', request.id),
    amount: optionalNumberIn('amount', request.amount),
    all: request.all,
    fee: request.fee || undefined,
    note: context.note() ?? {},
  };
}

function termsIn(terms: NewLoanTerms | undefined): Omit<NewTerms, 'id'> {
  if (terms === undefined) return {};
  const { fromDay, rate, margin, count, nextDueDay, holiday, pauseUntilDay, arrears } = terms;
  return {
    ...(fromDay !== '' && { from: parseDay('terms.from_day', fromDay) }),
    ...(rate !== '' && { rate: parseRate('terms.rate', rate) }),
    ...(margin !== '' && { margin: parseRate('terms.margin', margin) }),
    ...(count > 0 && { count }),
    ...(nextDueDay !== '' && { nextDue: parseDay('terms.next_due_day', nextDueDay) }),
    ...(holiday > 0 && { holiday }),
    ...(terms.withoutInterest && { withoutInterest: true }),
    ...(pauseUntilDay !== '' && { pauseUntil: parseDay('terms.pause_until_day', pauseUntilDay) }),
    ...(arrears !== '' && { arrears: arrears as NonNullable<NewTerms['arrears']> }),
    ...(terms.lowerInstalment && { lowersInstalment: true }),
  };
}

function runningLoanIn(request: ImportLoanRequest, place: string): RunningLoan {
  const { rate, margin, count, dueDay, interestFromDay, arrearsSinceDay, asOfDay } = request;
  const amount = (field: string, text: string) => optionalNumberIn(place + field, text) ?? 0n;
  return {
    party: partyIn(`${place}borrower`, request.borrower),
    number: request.loan,
    product: request.product,
    principal: numberIn(`${place}principal`, request.principal),
    nextDue: parseDay(`${place}next_due_day`, request.nextDueDay),
    ...parseEvery(`${place}every`, request.every || '1m'),
    method: request.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    instalment: amount('instalment', request.instalment),
    balloon: amount('balloon', request.balloon),
    arrears: amount('arrears', request.arrears),
    arrearsInterest: amount('arrears_interest', request.arrearsInterest),
    fees: amount('fees', request.fees),
    ...(rate !== '' && { fixedRate: parseRate(`${place}rate`, rate) }),
    ...(margin !== '' && { margin: parseRate(`${place}margin`, margin) }),
    ...(asOfDay !== '' && { asOf: parseDay(`${place}as_of_day`, asOfDay) }),
    ...(count > 0 && { count }),
    ...(dueDay > 0 && { dayOfMonth: dueDay }),
    ...(interestFromDay !== '' && {
      interestFrom: parseDay(`${place}interest_from_day`, interestFromDay),
    }),
    ...(arrearsSinceDay !== '' && {
      arrearsSince: parseDay(`${place}arrears_since_day`, arrearsSinceDay),
    }),
  };
}
