import type { Account } from '../../client/index.ts';
import { overLimitTestOf, pastDueAt } from '../arrears/past-due.ts';
import { min } from '../basics/bigint.ts';
import { BorrowerCode, debitBalance, OwnCode } from '../basics/chart.ts';
import { partsOf } from '../basics/dates.ts';
import type { WithAccount } from '../days/strays.ts';
import { readPricings } from '../instalments/accruals.ts';
import { readHistory, replay } from '../instalments/history.ts';
import { ownRateOn } from '../instalments/schedule.ts';
import { chargeableOf, EXACT_UNIT, rateOf } from '../interest/accrual.ts';
import { accruedOf } from '../interest/accrued.ts';
import { termsOn } from '../interest/terms.ts';
import { chargedSoFar } from '../loans/charged.ts';
import type { Loan } from '../loans/loan.ts';
import { principalsSince } from '../loans/uncharged.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { balancesAtCut, mapLimited, type Position, type PositionScope } from './position.ts';

/** What a loan's accounts show at the cut-off. */
type LoanAmounts = Pick<
  Position,
  'party' | 'number' | 'accountId' | 'balance' | 'interestDue' | 'fees' | 'accrued'
> & { readonly product: number };

/** Returns the positions of up to 256 loans of one unit. Repaid instalment loans and ended lines are left out. */
export async function loanPositions(
  scope: PositionScope,
  found: readonly WithAccount<Loan>[],
): Promise<Position[]> {
  const {
    present: { terms, today },
    day,
    cut,
  } = scope;
  const loans = found.map(([loan]) => loan);
  const charges = await chargedSoFar(loans, cut);
  const principals = await principalsSince(
    loans,
    charges.map(({ through }) => through + 1),
    today,
  );
  const pricings = await readPricings(loans, today);
  const [interest, fees, undrawn, over] = await Promise.all(
    (['interestDue', 'feesDue', 'undrawn', 'overLimit'] as const).map(async (name) => {
      const balances = await balancesAtCut(
        scope,
        loans.map((loan) => loan.account(name)),
      );
      return loans
        .map((loan) => balances.get(loan.account(name)))
        .map((one) => (one ? debitBalance(one) : 0n));
    }),
  );
  const positions = await mapLimited(
    found,
    async ([loan, account]: readonly [Loan, Account], i) => {
      const { through, carried, dropped } = charges[i]!;
      const unroundedAccrued =
        carried + chargeableOf(terms, pricings[i]!, principals[i]!, through + 1, day);
      const {
        party,
        number,
        contract: { product },
      } = loan;
      const debts = { balance: debitBalance(account), interestDue: interest![i]!, fees: fees![i]! };
      const amounts = {
        party,
        number,
        product,
        accountId: account.id,
        ...debts,
        accrued: accruedOf(unroundedAccrued).accrued,
      };
      const limit = debts.balance - undrawn![i]! - over![i]!;
      const owes = debts.balance + debts.interestDue + debts.fees > 0n || amounts.accrued !== 0n;
      let position: Position | undefined;
      if (loan.contract.instalments === undefined) {
        if (owes || limit > 0n)
          position = await linePosition(scope, loan, { ...amounts, limit }, unroundedAccrued);
      } else if (owes) position = await instalmentPosition(scope, loan, amounts);
      scope.tally(BorrowerCode.principal, debts.balance);
      scope.tally(BorrowerCode.interestDue, debts.interestDue);
      scope.tally(BorrowerCode.feesDue, debts.fees);
      scope.tally(OwnCode.accrued, position?.accrued ?? 0n, unroundedAccrued + dropped);
      return position ?? [];
    },
  );
  return positions.flat();
}

/** `unroundedAccrued` is the interest that is not charged, in fractions of a minor unit. */
async function linePosition(
  { present, day, cut }: PositionScope,
  loan: Loan,
  amounts: LoanAmounts & { readonly limit: bigint },
  unroundedAccrued: bigint,
): Promise<Position> {
  const { party, number, product, balance: principal, interestDue, fees, limit } = amounts;
  const { margin, dueDate } = loan.contract;
  const isOverOn = principal > limit ? await overLimitTestOf(loan, present.today) : () => false;
  const { days, interest } = await pastDueAt(loan, day, cut, interestDue, isOverOn);
  const forImport = {
    ...{ party, number, product, limit, margin, dueDate, principal, fees },
    ...accruedOf(unroundedAccrued + (interestDue - interest.amount) * EXACT_UNIT),
    ...(interest.amount > 0n && { arrears: interest.amount, arrearsSince: day - interest.days }),
  };
  const rate = rateOf(termsOn(present.terms, product, day)!, loan.contract);
  const notImported =
    principal > limit ? 'the days for which it has been beyond its limit' : undefined;
  return { kind: 'credit_line', ...amounts, rate, daysPastDue: days, forImport, notImported };
}

async function instalmentPosition(
  { present, day }: PositionScope,
  loan: Loan,
  amounts: LoanAmounts,
): Promise<Position> {
  const history = await readHistory(loan);
  const events = history.events.filter(({ bookedOn }) => bookedOn <= day);
  const { amortization } = replay(history, present, events, day);
  const { schedule, interest, owed, due, unpaidSince, nextDue, last } = amortization;
  const { timing } = interest.timetable;
  const { party, number, product } = amounts;
  const { isFixed, margin, rate } = ownRateOn(loan, present, events, day);
  // The day's own interest is accrued, but an instalment of the next day is not yet due.
  interest.rate = rate;
  interest.accrue(owed.principal, day, day + 1);
  const { unit } = interest.exact;
  const unroundedAccrued =
    interest.exactAccrued + (interest.deferred - schedule.prepaid.interest) * unit;
  const count = Math.max(1, schedule.lastOpen + 1 - schedule.next);
  const { method, balloon, sizedOver } = schedule.agreement;
  const dayOfMonth = timing.dayOfMonth ?? partsOf(timing.firstDue ?? timing.start).date;
  const periodStart =
    schedule.next > interest.timetable.base
      ? interest.timetable.dueOf(schedule.next - 1)
      : timing.start;
  const forImport = {
    ...{
      party,
      number,
      product,
      principal: owed.principal,
      fees: owed.fees,
      nextDue,
      count,
      method,
      // The balloon may have been prepaid, or have fallen due and become arrears.
      balloon: min(balloon, owed.principal + owed.interest - due),
    },
    ...{ every: timing.every, step: timing.step, interestFrom: Math.min(periodStart, day + 1) },
    ...(timing.step === 'months' && { dayOfMonth }),
    ...(sizedOver > 0 && { sizedOver: sizedOver - schedule.next }),
    ...(isFixed ? { fixedRate: rate } : { margin }),
    ...(method === 'equal-instalments' && { instalment: schedule.sizeOf(schedule.next) }),
    ...(due > 0n && { arrears: due, arrearsInterest: owed.interest, arrearsSince: unpaidSince! }),
    ...accruedOf(unroundedAccrued, unit),
  };
  // On non-accrual the customer still owes the interest that the books leave out.
  const accrued = owed.interest + forImport.accrued - amounts.interestDue;
  return {
    ...{
      kind: 'instalment_loan',
      ...amounts,
      accrued,
      limit: 0n,
      rate,
      maturity: last.due,
      forImport,
    },
    daysPastDue: day - (unpaidSince ?? day),
    notImported: notImportedOf(
      amortization,
      events.some(({ change }) => change && change.day > day),
    ),
  };
}

/** Names what `RunningLoan` can't express of an instalment loan, if there is anything. */
function notImportedOf(
  { schedule, interest, lateness, unpaidSince, day }: Amortization,
  hasFutureTerms: boolean,
): string | undefined {
  const { agreement, prepaid, next } = schedule;
  const features = {
    'instalments that are paid in advance': prepaid.principal + prepaid.interest > 0n,
    'instalments of interest only': next < agreement.interestOnly,
    'a pause of its interest': interest.timetable.isPaused(day + 1),
    'terms that are agreed for a later day': hasFutureTerms,
    'late charges, which become ordinary fees':
      lateness.charged > 0n || (unpaidSince !== null && lateness.terms !== undefined),
    'a term that is over': next >= agreement.count,
  };
  return Object.entries(features).find(([, has]) => has)?.[0];
}
