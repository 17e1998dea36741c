import {
  BankError,
  cancelLoan,
  changeLoan,
  LoanImport,
  type NewTerms,
  parseDay,
  parseEvery,
  parseRate,
  previewChange,
  previewRepayment,
  type RunningLoan,
  undoOrder,
  type Waiver,
  waive,
} from '../../../bank/index.ts';
import {
  BankStatus,
  type ImportLoanRequest,
  type NewLoanTerms,
  NewLoanTermsSchema,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { type Answerers, numberIn, optionalNumberIn, statusOfWrite } from './fields.ts';
import { borrowerIn, loanIn, noteOf, receiptMessage } from './loans.ts';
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
    const waiver = {
      id: numberIn('id', request.id),
      debt: request.debt as Waiver['debt'],
      amount: optionalNumberIn('amount', request.amount),
      note: context.note() ?? {},
    };
    const receipt = await waive(await loanIn(request, context), waiver).catch(ofRequest);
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
    const loans = [runningLoanIn(request)];
    const importing = await LoanImport.against(await context.institution(), request.against);
    const plan = (await importing.check(loans))[0]!;
    if (plan instanceof BankError) return ofRequest(plan);
    const status = request.dryRun
      ? BankStatus.OK
      : statusOfWrite({ isNew: (await importing.book(loans))[0]! });
    return {
      status,
      count: plan.count,
      nextInstalment: `${plan.next}`,
      lastInstalment: `${plan.last}`,
    };
  },
} satisfies Partial<Answerers>;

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

function runningLoanIn(request: ImportLoanRequest): RunningLoan {
  const { rate, margin, count, dueDay, interestFromDay, arrearsSinceDay } = request;
  const amount = (field: string, text: string) => optionalNumberIn(field, text) ?? 0n;
  return {
    party: borrowerIn(request),
    number: request.loan,
    product: request.product,
    principal: numberIn('principal', request.principal),
    nextDue: parseDay('next_due_day', request.nextDueDay),
    ...parseEvery('every', request.every || '1m'),
    method: request.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    instalment: amount('instalment', request.instalment),
    balloon: amount('balloon', request.balloon),
    arrears: amount('arrears', request.arrears),
    arrearsInterest: amount('arrears_interest', request.arrearsInterest),
    fees: amount('fees', request.fees),
    ...(rate !== '' && { fixedRate: parseRate('rate', rate) }),
    ...(margin !== '' && { margin: parseRate('margin', margin) }),
    ...(count > 0 && { count }),
    ...(dueDay > 0 && { dayOfMonth: dueDay }),
    ...(interestFromDay !== '' && { interestFrom: parseDay('interest_from_day', interestFromDay) }),
    ...(arrearsSinceDay !== '' && { arrearsSince: parseDay('arrears_since_day', arrearsSinceDay) }),
  };
}
