import {
  cancelLoan,
  changeLoan,
  type FeeRefund,
  type NewTerms,
  parseDay,
  parseRate,
  previewChange,
  previewRepayment,
  refundFee,
  undoOrder,
  type Waiver,
  waive,
} from '../../../bank/index.ts';
import {
  type NewLoanTerms,
  NewLoanTermsSchema,
  type RefundFeeRequest,
  type WaiveRequest,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { type BankContext, type BankHandlers, numberIn, optionalNumberIn } from './fields.ts';
import { loanIn, noteOf, receiptMessage } from './loans.ts';
import { scheduleMessage, withNamesOf } from './schedules.ts';

const ofTerms = withNamesOf('terms', NewLoanTermsSchema);
const ofRequest = withNamesOf('');

/**
 * Handlers of the Bank service's RPCs for loan servicing: new terms, waivers, fee refunds,
 * cancellation and undo.
 */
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
        'amount: a repayment takes no terms except lower_instalment; preview the repayment and the new terms separately',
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
    return {
      ...receiptMessage(receipt),
      amount: `${receipt.amount}`,
      interest: `${receipt.interest}`,
    };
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
} satisfies Partial<BankHandlers>;

function reliefIn(request: WaiveRequest | RefundFeeRequest, context: BankContext): FeeRefund {
  if (request.all && request.amount !== '') throw invalid('amount: give either an amount or all');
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
