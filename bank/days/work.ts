import { BorrowerCode, debitBalance, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { unseen } from '../basics/error.ts';
import { Deposit } from '../deposits/deposit.ts';
import { isDue } from '../deposits/work.ts';
import { workedEntry } from '../diary/entries.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { dueDatesOn } from '../interest/accrual.ts';
import { codesIn } from '../interest/deposit-product.ts';
import { Loan } from '../loans/loan.ts';
import { forAccountsAt } from './accounts-at.ts';
import { Batches, chargeLines, Outcomes, postDeposits } from './charging.ts';
import { Collecting } from './collecting.ts';
import type { WorkPace } from './pace.ts';
import { repriceLoans } from './repricing.ts';
import { DayInterest, type Total } from './totals.ts';

export interface WorkedDay {
  readonly day: Day;
  readonly loans: number;
  /** This runner has booked so many charges and collections; another one may have booked the others. */
  readonly charges: number;
  readonly totals: readonly Total[];
  /** The ledger refused the charges of so many loans, as for a closed account. Their next charge has these days too. */
  readonly refusals: { readonly count: number; readonly first: string };
  /** An institution with deposit products has this. `postings` counts payouts at maturity too. */
  readonly deposits?: {
    readonly count: number;
    readonly postings: number;
    readonly totals: readonly Total[];
  };
}

/** Gives the first closed day whose totals and charges are not known to be booked, or today. */
export async function firstUnworkedDay(institution: Institution): Promise<Day> {
  const worked = await institution.diary.newest(TransferCode.worked);
  return worked === null ? (await institution.readSetUp()).firstDay : worked + 1;
}

/**
 * Books the totals and the charges of all closed days that lack them, in order. Several runners may
 * do so at once, and one that has died is simply started again. `tell` hears how many loans and deposits are done.
 * Without a pace the work goes as fast as the servers answer.
 */
export async function* workDays(
  institution: Institution,
  tell: (day: Day, loans: number) => void = () => {},
  pace?: WorkPace,
): AsyncGenerator<WorkedDay> {
  const present = await institution.present();
  for (let day = await firstUnworkedDay(institution); day < present.today; day += 1) {
    const worked = await workDay(institution, present, day, (loans) => tell(day, loans), pace);
    await institution.diary.enter(day, 'the work', [workedEntry(day)]);
    yield worked;
  }
}

async function workDay(
  institution: Institution,
  present: Present,
  day: Day,
  tell: (loans: number) => void,
  pace: WorkPace | undefined,
): Promise<WorkedDay> {
  const interest = new DayInterest(present.terms, day);
  const dueDates = dueDatesOn(day + 1);
  const outcomes = new Outcomes();
  const charging = new Batches<Loan>(
    (loans) => chargeLines(loans, day, present, outcomes),
    pace?.charges,
  );
  const collecting = new Collecting(day, pace);
  if (present.backdated.some(({ enteredOn }) => enteredOn === day))
    await repriceLoans(institution, { outcomes, pace });
  const ownTerms = await collecting.addOwnTerms(institution, present.today);
  const seen = { accounts: 0, loans: 0 };
  await forAccountsAt(institution, { day, code: BorrowerCode.principal }, async (accounts) => {
    const due: Loan[] = [];
    seen.accounts += accounts.length;
    for (const account of accounts) {
      const loan = Loan.of(institution, account);
      if (loan === null) continue;
      seen.loans += 1;
      interest.addLoan(ownTerms.get(account.id) ?? loan.contract, debitBalance(account));
      if (loan.contract.instalments !== undefined) collecting.addIfDue(loan, debitBalance(account));
      else if (dueDates.includes(loan.contract.dueDate)) due.push(loan);
    }
    await charging.add(due);
    tell(seen.loans);
    await pace?.reads.wait(accounts.length);
  });
  await charging.finish();
  if (seen.accounts === 0) await assertNone(institution, day, BorrowerCode.principal);
  const codes = new Set(
    codesIn(present.terms).flatMap(([role, code]) => (role === 'deposit' ? code : [])),
  );
  const posting = new Batches<Deposit>(
    (some) => postDeposits(some, day, present, outcomes),
    pace?.charges,
  );
  let count = 0;
  for (const code of codes) {
    seen.accounts = 0;
    await forAccountsAt(institution, { day, code }, async (accounts) => {
      const due: Deposit[] = [];
      seen.accounts += accounts.length;
      for (const account of accounts) {
        const deposit = Deposit.of(institution, account);
        if (deposit === null) continue;
        count += 1;
        interest.addDeposit(deposit, -debitBalance(account));
        if (isDue(deposit, account, day)) due.push(deposit);
      }
      await posting.add(due);
      tell(seen.loans + count);
      await pace?.reads.wait(accounts.length);
    });
    if (seen.accounts === 0) await assertNone(institution, day, code);
  }
  // What a deposit pays out is there for the instalments of the same day.
  await posting.finish();
  await collecting.addArrears(institution, present);
  await collecting.finish(outcomes);
  await interest.addCorrections(institution);
  const { charges, postings, refusals } = outcomes;
  const all = await interest.book(institution);
  const isOfDeposits = ({ product }: Total) => institution.depositRules(product) !== undefined;
  const deposits = codes.size > 0 && {
    deposits: { count, postings, totals: all.filter(isOfDeposits) },
  };
  return {
    day,
    loans: seen.loans,
    charges,
    refusals,
    totals: all.filter((one) => !isOfDeposits(one)),
    ...deposits,
  };
}

/** A reader whose grant leaves out the code sees no account, and would book a total of 0 for good. */
async function assertNone({ diary }: Institution, day: Day, code: number): Promise<void> {
  const { balances } = await diary.closed(day);
  if (balances.some((one) => one.code === code && one.balance !== 0n)) throw unseen(code);
}
