import { checkedLayout, pack, unpack } from '../basics/bits.ts';
import type { BankState } from '../institution/institution.ts';
import { type Pricing, rateOf } from '../interest/accrual.ts';
import { DEBTS, EARLY, ROUNDINGS, withBackdated } from '../interest/terms.ts';
import type { ContractData } from '../loans/contract.ts';
import type { Loan } from '../loans/loan.ts';
import { type Agreement, type DatedRate, METHODS } from '../schedule/agreement.ts';
import type { LoanEvent } from './events.ts';

/**
 * Bit layout in which an instalment loan's repayment terms are packed into `userData64` of its
 * account for undrawn credit. `first` to `third` are the order in which payments go to fees,
 * interest and principal. The balloon is in `userData128`, and the due days are on the principal
 * account.
 */
const FIELDS = checkedLayout(64, {
  method: 2,
  interestOnly: 10,
  sizedOver: 11,
  rounding: 2,
  early: 1,
  first: 2,
  second: 2,
  third: 2,
});

/**
 * Extracts the part of an instalment loan's agreement that interest accrual needs: its due days and
 * day count, and whether its rate is fixed.
 */
export function timingIn(
  agreement: Agreement,
  isFixed: boolean,
): NonNullable<Pricing['instalments']> {
  const { start, count, every, step, dayCount, firstDue, dayOfMonth } = agreement;
  const first = firstDue !== undefined && {
    firstDue,
    ...(dayOfMonth !== undefined && { dayOfMonth }),
  };
  return { start, count, every, step, dayCount, isFixed, ...first };
}

export function userDataOfAgreement(agreement: Agreement): ContractData {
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

export function agreementOf(
  { contract }: Loan,
  { userData64, userData128 }: ContractData,
): Agreement {
  const { isFixed: _, ...timing } = contract.instalments!;
  const fields = unpack(FIELDS, userData64);
  return {
    ...timing,
    method: METHODS[fields.method]!,
    interestOnly: fields.interestOnly,
    balloon: userData128,
    sizedOver: fields.sizedOver,
    rounding: ROUNDINGS[fields.rounding]!,
    repayment: [DEBTS[fields.first]!, DEBTS[fields.second]!, DEBTS[fields.third]!],
    early: EARLY[fields.early]!,
  };
}

/**
 * Returns an instalment loan's interest rates over time, ascending by day: its product's rates,
 * overridden by the rate changes in `events`, which must not include reversed ones. The product's
 * oldest terms also cover all earlier days. Where rate changes overlap, the one booked last
 * applies.
 */
export function ratesOf(
  { contract }: Loan,
  present: Pick<BankState, 'terms' | 'backdated'>,
  events: readonly LoanEvent[],
): DatedRate[] {
  const repriced = Number(events.findLast(({ kind }) => kind === 'repricing')?.amount ?? 0n);
  // Backdated rates do not apply to the days before an import, which another system has charged.
  const first = contract.isImported ? contract.firstDay : 0;
  const backdated = present.backdated
    .slice(0, repriced)
    .filter(({ to }) => to > first)
    .map((one) => ({ ...one, from: Math.max(one.from, first) }));
  const terms = withBackdated(present.terms, backdated, contract.product);
  const oldest = present.terms.find(({ product }) => product === contract.product)!;
  if (contract.isImported && oldest.rate !== terms[0]!.rate) terms.unshift({ ...oldest, from: 0 });
  const changes = events.flatMap(({ change }) =>
    change && (change.rate ?? change.margin) !== undefined ? change : [],
  );
  const days = [0, ...terms.slice(1).map(({ from }) => from), ...changes.map(({ day }) => day)];
  return days
    .sort((a, b) => a - b)
    .map((from) => {
      const found = terms.findLast((one) => one.from <= from) ?? terms[0]!;
      const own = changes.findLast(({ day }) => day <= from);
      const rate =
        own === undefined
          ? rateOf(found, contract)
          : (own.rate ?? Math.max(0, found.rate + own.margin!));
      return { from, rate, late: found.late };
    });
}
