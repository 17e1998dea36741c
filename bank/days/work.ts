import assert from 'node:assert/strict';
import type { Account } from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import {
  BorrowerCode,
  debitBalance,
  LaterBorrowerCode,
  OverdraftCode,
  TransferCode,
} from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { hiddenCode } from '../basics/error.ts';
import { workedEntry } from '../control-records/entries.ts';
import type { Deposit } from '../deposits/deposit.ts';
import { closedByOthers } from '../deposits/state.ts';
import { isDue, mayBeOwed } from '../deposits/work.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { enterVersion } from '../institution/version.ts';
import { dueDatesOn } from '../interest/accrual.ts';
import { codesIn } from '../interest/deposit-product.ts';
import type { Loan } from '../loans/loan.ts';
import { BATCH_LOANS } from '../loans/uncharged.ts';
import { openOverdrawn, unarrangedProductOn } from '../overdrafts/unarranged.ts';
import { forAccountsAt } from './accounts-at.ts';
import {
  chargeLines,
  type DayEndRefusals,
  DayTally,
  LOANS_A_BATCH,
  postDeposits,
  UnitBatcher,
} from './charging.ts';
import { LoanCollector } from './collecting.ts';
import { recordUncorrectedCredits, refusedOn } from './exceptions.ts';
import { overdraftsAmong, workOverdrafts } from './overdrafts.ts';
import type { WorkPace } from './pace.ts';
import { DayProgress, DayStage } from './progress.ts';
import { FACILITY_CODES, repriceAmong, repriceRefused } from './repricing.ts';
import { type NamedStrays, StrayFilter } from './strays.ts';
import { DayInterest, type InterestTotal } from './totals.ts';

/** The result of one day's end-of-day processing. */
export interface WorkedDay {
  readonly day: Day;
  readonly loans: number;
  /**
   * Number of interest charges and collections that this call booked. Another process that handles
   * the same day may have booked others.
   */
  readonly charges: number;
  readonly totals: readonly InterestTotal[];
  /**
   * Bookings that were refused, for example because an account is closed. A later day's processing
   * retries them.
   */
  readonly refusals: Readonly<DayEndRefusals>;
  /**
   * Results for deposits, present only if the bank has deposit products. `postings` counts interest
   * payments and payouts at maturity, and `totals` has the day's accrual for each product.
   */
  readonly deposits?: {
    readonly count: number;
    readonly postings: number;
    readonly totals: readonly InterestTotal[];
  };
  /**
   * Accounts and transfers that were skipped, because they have the bank's format but another
   * program made them. Transfers are listed only if booked between the previous close and this
   * day's.
   */
  readonly strays?: NamedStrays;
}

/** The state that all stages of one day's end-of-day processing share. */
interface DayWork {
  readonly institution: Institution;
  readonly present: BankState;
  readonly day: Day;
  readonly pace: WorkPace | undefined;
  readonly interest: DayInterest;
  readonly outcomes: DayTally;
  readonly progress: DayProgress;
  readonly collector: LoanCollector;
  /** The previous day's refusals by account id. They are tried again, due or not. */
  readonly retried: ReadonlyMap<bigint, unknown>;
  /** Reports progress, after more loans or deposits are done. */
  readonly onProgress: () => void;
}

/**
 * Returns the first closed day whose end-of-day processing is not recorded as complete, or the open
 * day if there is none.
 */
export async function firstUnworkedDay(institution: Institution): Promise<Day> {
  const worked = await institution.controlRecords.newest(TransferCode.worked);
  return worked === null ? (await institution.readSetUp()).firstDay : worked + 1;
}

/**
 * Runs end-of-day processing (interest accrual, charges, collections and postings) for each closed
 * day that needs it, in order. Idempotent: several runners may run at once, and a crashed one is
 * simply restarted.
 * `onProgress` receives the number of loans and deposits done. Without `pace` there is no rate
 * limit. With `resumes` it saves checkpoints within a day, and continues from an earlier call's
 * checkpoint.
 */
export async function* workDays(
  institution: Institution,
  onProgress: (day: Day, loans: number) => void = () => {},
  pace?: WorkPace,
  { resumes = false }: { readonly resumes?: boolean } = {},
): AsyncGenerator<WorkedDay> {
  const present = await institution.present();
  for (let day = await firstUnworkedDay(institution); day < present.today; day += 1) {
    const interest = new DayInterest(present.terms, day);
    const outcomes = new DayTally(new StrayFilter(institution, present, day));
    const progress = new DayProgress(institution, day, pace, interest.exact, outcomes);
    if (resumes) await progress.resume();
    const worked = await workDay({
      ...{ institution, present, day, pace, interest, outcomes, progress },
      retried: await refusedOn(institution, day - 1),
      collector: new LoanCollector(institution, present, day, pace),
      onProgress: () => onProgress(day, outcomes.loans + outcomes.deposits),
    });
    await progress.storeRefusals();
    await institution.controlRecords.enter(day, 'the work', [
      workedEntry(day, worked.refusals.count),
    ]);
    yield worked;
  }
}

async function workDay(work: DayWork): Promise<WorkedDay> {
  const { institution, present, day, interest, outcomes, progress } = work;
  assert(institution.hasClosed(day), 'end-of-day work began on an open day');
  if (present.backdated.some(({ enteredOn }) => enteredOn === day))
    for (const code of FACILITY_CODES)
      await progress.scan(DayStage.repricing, code, async (accounts) => {
        await repriceAmong(institution, accounts, present, outcomes, work.pace);
      });
  else if (!progress.isResumed) await repriceRefused(institution, present, outcomes, work.pace);
  await workLoans(work);
  const codes = codesIn(present.terms).flatMap(([role, code]) => (role === 'deposit' ? code : []));
  for (const code of new Set(codes.sort((a, b) => a - b))) await workDeposits(work, code);
  // After the deposits, so that their payouts can pay the same day's instalments.
  await collectInstalments(work);
  // After the instalments, so that overdraft interest can't take money that was paid in for one.
  await chargeOverdrafts(work);
  await openUnarranged(work);
  await interest.addCorrections(institution, outcomes.strays);
  await outcomes.strays.addRecords(day);
  const { loans, deposits: count, charges, postings, refusals, strays } = outcomes;
  const all = await interest.book(institution);
  const isOfDeposits = ({ product }: InterestTotal) =>
    institution.depositRules(product) !== undefined;
  const deposits = codes.length > 0 && {
    deposits: { count, postings, totals: all.filter(isOfDeposits) },
  };
  const totals = all.filter((one) => !isOfDeposits(one));
  return { day, loans, charges, refusals, totals, ...deposits, ...strays.field };
}

/**
 * Scans all loans: sums their interest for the day, charges the credit lines that are due, and
 * queues the instalment loans that are due.
 */
async function workLoans(work: DayWork): Promise<void> {
  const { present, day, interest, outcomes, progress, collector } = work;
  const dueDates = dueDatesOn(day + 1);
  const charging = new UnitBatcher<Loan>(
    (loans) => outcomes.isolate(loans, (some) => chargeLines(some, day, present, outcomes)),
    work.pace?.charges,
  );
  await collector.findOwnTerms();
  const take = async (accounts: readonly Account[]) => {
    const found = await outcomes.strays.loansAmong(accounts);
    const pricings = await collector.pricingsOf(found);
    const due: Loan[] = [];
    for (const one of found) {
      const [loan, account] = one;
      const { contract } = loan;
      interest.addLoan(pricings.get(loan) ?? contract, debitBalance(account));
      const isRetried = contract.instalments === undefined && work.retried.has(account.id);
      if (isRetried || dueDates.includes(contract.dueDate)) due.push(loan);
      else if (!progress.isResumed) collector.addIfDue(one);
    }
    outcomes.loans += found.length;
    await charging.add(due);
    work.onProgress();
  };
  const code = BorrowerCode.principal;
  if (!(await progress.scan(DayStage.loans, code, take, () => charging.finish())))
    await assertNone(work, code);
}

/**
 * Scans the deposits with one account code: sums their interest for the day, and posts interest to
 * those that are due.
 */
async function workDeposits(work: DayWork, code: number): Promise<void> {
  const { present, day, interest, outcomes, progress } = work;
  const post = (deposits: readonly Deposit[]) =>
    outcomes.isolate(deposits, (some) => postDeposits(some, day, present, outcomes));
  const posting = new UnitBatcher<Deposit>(post, work.pace?.charges);
  const closed = new UnitBatcher<Deposit>(
    async (deposits) => post(await closedByOthers(deposits)),
    work.pace?.charges,
  );
  const take = async (accounts: readonly Account[]) => {
    const [due, owed]: [Deposit[], Deposit[]] = [[], []];
    const savings: bigint[] = [];
    for (const [deposit, account] of await outcomes.strays.depositsAmong(accounts)) {
      outcomes.deposits += 1;
      interest.addDeposit(deposit, -debitBalance(account));
      if (deposit.contract.maturity === null && account.creditsPosted > 0n)
        savings.push(account.id);
      if (isDue(deposit, account, day) || work.retried.has(account.id)) due.push(deposit);
      else if (mayBeOwed(deposit, day)) owed.push(deposit);
    }
    for (const ids of batchesOf(savings, BATCH_LOANS))
      await recordUncorrectedCredits(work.institution, day, new Map(ids.map((id) => [id, day])));
    await posting.add(due);
    await closed.add(owed);
    work.onProgress();
  };
  const finish = () => posting.finish().then(() => closed.finish());
  if (!(await progress.scan(DayStage.deposits, code, take, finish))) await assertNone(work, code);
}

async function collectInstalments(work: DayWork): Promise<void> {
  const { institution, day, outcomes, progress, collector } = work;
  const { overdue } = LaterBorrowerCode;
  if (institution.version === 0) return;
  const hasArrears = await collector.hasAny(overdue);
  if (!progress.isResumed) {
    if (outcomes.loans > LOANS_A_BATCH) await progress.saveStage(DayStage.instalments);
    if (hasArrears)
      await forAccountsAt(institution, { day, code: overdue }, async (accounts) => {
        await collector.addArrears(accounts);
        await work.pace?.reads.wait(accounts.length);
      });
    return collector.finish(outcomes);
  }
  // The earlier call's queue is lost, so scan the loans again and collect them batch by batch.
  const collect = () => collector.addLowerNumbers().then(() => collector.finish(outcomes));
  await progress.scan(DayStage.instalments, BorrowerCode.principal, async (accounts) => {
    for (const one of await outcomes.strays.silent.loansAmong(accounts)) collector.addIfDue(one);
    await collect();
  });
  if (hasArrears)
    await progress.scan(DayStage.arrears, overdue, (some) =>
      collector.addArrears(some).then(collect),
    );
}

/**
 * Runs end-of-day processing for overdrafts. They are found by their interest accounts, so only
 * current accounts that were ever given an overdraft are read.
 */
async function chargeOverdrafts(work: DayWork): Promise<void> {
  const code = OverdraftCode.overdraftInterest;
  const { balances } = await work.institution.controlRecords.closed(work.day);
  if (work.institution.version < 3 || !balances.some((one) => one.code === code)) return;
  await enterVersion(work.institution, 4);
  const hasAny = await work.progress.scan(DayStage.overdrafts, code, async (accounts) => {
    for await (const found of overdraftsAmong(work, accounts, work.outcomes.strays))
      await workOverdrafts(work, found);
    work.onProgress();
  });
  // These accounts are usually empty, so their sum would not reveal that the caller's grant hides
  // them.
  if (!hasAny) throw hiddenCode(code);
}

/**
 * Gives an overdraft without a limit to each current account that is overdrawn and has none, if a
 * product is meant for that. This reads all current accounts.
 */
async function openUnarranged({
  institution,
  present,
  day,
  progress,
  outcomes,
}: DayWork): Promise<void> {
  const product = unarrangedProductOn(present.terms, day);
  if (product === undefined) return;
  await progress.scan(DayStage.unarranged, BorrowerCode.current, (accounts) =>
    openOverdrawn(institution, accounts, product, day, (id, why) =>
      outcomes.strays.addAccount(id, why),
    ),
  );
}

/**
 * Throws if the day closed with a balance for this account code. Called after a scan found no such
 * account: the caller's permissions must be hiding them, and going on would permanently book an
 * interest accrual of 0.
 */
async function assertNone(
  { institution: { controlRecords }, day }: DayWork,
  code: number,
): Promise<void> {
  const { balances } = await controlRecords.closed(day);
  if (balances.some((one) => one.code === code && one.balance !== 0n)) throw hiddenCode(code);
}
