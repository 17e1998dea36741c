import { pack, unpack } from '../basics/bits.ts';
import { rateOf } from '../interest/accrual.ts';
import { DEBTS, EARLY, ROUNDINGS, type Terms } from '../interest/terms.ts';
import type { UserData } from '../loans/contract.ts';
import type { Loan } from '../loans/loan.ts';
import { type Agreement, METHODS, type Rate } from '../schedule/agreement.ts';

/**
 * What the daily total does not need of an agreement is in `userData64` of the account for undrawn
 * credit, which has the loan's steps too. The balloon is its `userData128`.
 */
const FIELDS = {
  method: 2,
  interestOnly: 10,
  sizedOver: 11,
  rounding: 2,
  early: 1,
  first: 2,
  second: 2,
  third: 2,
} as const;

export function userDataOfAgreement(agreement: Agreement): UserData {
  const [first, second, third] = agreement.repayment.map((debt) => DEBTS.indexOf(debt));
  const userData64 = pack(FIELDS, {
    ...agreement,
    method: METHODS.indexOf(agreement.method),
    rounding: ROUNDINGS.indexOf(agreement.rounding),
    early: EARLY.indexOf(agreement.early),
    first: first!,
    second: second!,
    third: third!,
  });
  return { userData32: 0, userData64, userData128: agreement.balloon };
}

export function agreementOf({ contract }: Loan, { userData64, userData128 }: UserData): Agreement {
  const { start, count, every, step, dayCount } = contract.instalments!;
  const fields = unpack(FIELDS, userData64);
  return {
    start,
    count,
    every,
    step,
    dayCount,
    method: METHODS[fields.method]!,
    interestOnly: fields.interestOnly,
    balloon: userData128,
    sizedOver: fields.sizedOver,
    rounding: ROUNDINGS[fields.rounding]!,
    repayment: [DEBTS[fields.first]!, DEBTS[fields.second]!, DEBTS[fields.third]!],
    early: EARLY[fields.early]!,
  };
}

/** Of terms with the same first day the last one holds. The oldest stand for all days before them too. */
export function ratesOf({ contract }: Loan, terms: readonly Terms[]): Rate[] {
  return terms
    .filter(({ product }) => product === contract.product)
    .map((one, i) => ({ from: i === 0 ? 0 : one.from, rate: rateOf(one, contract) }));
}
