import assert from 'node:assert/strict';
import { ArchivedError, type TrialBalance } from '../../client/index.ts';
import { type Day, dateIn, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { isOfOneInstitution } from '../basics/error-scope.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { ClosedDay } from '../control-records/control-records.ts';
import {
  balanceEntry,
  type ControlEntry,
  type CutOff,
  closedEntry,
  cutEntry,
} from '../control-records/entries.ts';
import { isSimulatedDay, MS_NS } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { enterV3ForTerms } from '../institution/version.ts';
import {
  assertShown,
  cutsOfDates,
  type DatesToClose,
  type DayCut,
  needsArchived,
  takeTrialBalance,
} from './cuts.ts';

/** A request to close a business day. */
export interface CloseRequest {
  readonly day: Day;
  /** Whether to also close all earlier dates that are still open. */
  readonly withMissed: boolean;
  /**
   * An upper bound on the current time, in Unix milliseconds. The cluster's clock decides which
   * dates may be closed, and this value applies only if it is earlier.
   */
  readonly nowMs?: number | undefined;
}

export interface Closed {
  readonly institution: Institution;
  readonly closed: ClosedDay;
  /** False if another call had already closed the day. `closed` is then that call's result. */
  readonly isNew: boolean;
}

/**
 * Progress callback of a day close. Receives the number of ledger events read so far to roll
 * balances back to midnight.
 */
export type CloseProgress = (events: number) => void;

/**
 * Receives the error that stops one institution's day close. The other institutions continue unless
 * it throws.
 */
type Refuse = (institution: Institution, error: unknown) => void;

/**
 * The result of closing days for several institutions: the last closed day of each that had one to
 * close, and the error of each that failed.
 */
export interface CloseResults {
  readonly closed: Closed[];
  readonly refusals: Map<Institution, Error>;
}

const INSTITUTIONS_AT_ONCE = 32;
/**
 * Maximum number of overdue business days that one call can close. Days that share a cut-off are
 * recorded in one atomic chain of transfers, whose length is limited.
 */
export const MISSED_DATES_MAX = 1_000;

/**
 * Closes a business day for institutions of one cluster, without stopping bookings. The cut-off is
 * midnight for a date that has ended, and otherwise now. If the day is invalid for one institution,
 * it is closed for none.
 */
export function closeDay(
  institutions: readonly Institution[],
  closing: CloseRequest,
  onProgress?: CloseProgress,
): Promise<Closed[]> {
  const refuse: Refuse = (_, error) => {
    throw error;
  };
  return closeDate(institutions, closing, refuse, onProgress);
}

/**
 * Closes a business day like `closeDay`, but collects each institution's error and continues with
 * the others.
 */
export async function closeDayOfEach(
  institutions: readonly Institution[],
  closing: CloseRequest,
  onProgress?: CloseProgress,
): Promise<CloseResults> {
  const refusals: CloseResults['refusals'] = new Map();
  return {
    closed: await closeDate(institutions, closing, recordIn(refusals), onProgress),
    refusals,
  };
}

async function closeDate(
  institutions: readonly Institution[],
  closing: CloseRequest,
  refuse: Refuse,
  onProgress: CloseProgress | undefined,
): Promise<Closed[]> {
  const { day } = closing;
  const due: DatesToClose[] = [];
  const closed: Closed[] = [];
  const all = institutions.map((institution) => ({ institution }));
  await forEach(all, refuse, async ({ institution }) => {
    const first = await institution.today();
    await assertNext(institution, first, closing);
    if (day >= first) due.push({ institution, first, last: day });
    else
      closed.push({
        institution,
        closed: await institution.controlRecords.closed(day),
        isNew: false,
      });
  });
  const balance = await trialBalanceFor(due, refuse);
  if (balance !== null) {
    const begun = await forEach(due, refuse, async ({ institution, first }) => {
      if (day > trialBalanceDate(institution, balance)) throw inFuture(institution, day, first);
    });
    closed.push(...(await closeDates(begun, balance, refuse, onProgress)));
  }
  const byInstitution = new Map(closed.map((one) => [one.institution, one]));
  return institutions.flatMap((institution) => byInstitution.get(institution) ?? []);
}

/**
 * Closes every business day that has ended in its institution's time zone, and returns each
 * institution's last closed day. Writes nothing if no day has ended. One institution's failure does
 * not stop the others. `nowMs` applies only if it is earlier than the cluster's clock.
 */
export async function closeEndedDays(
  institutions: readonly Institution[],
  nowMs?: number,
  onProgress?: CloseProgress,
): Promise<CloseResults> {
  const due: DatesToClose[] = [];
  const refusals: CloseResults['refusals'] = new Map();
  const refuse = recordIn(refusals);
  const all = institutions.map((institution) => ({ institution }));
  await forEach(all, refuse, async ({ institution }) => {
    const first = await institution.today();
    const last = dateNow(institution, nowMs) - 1;
    if (last < first) return;
    await assertNext(institution, first, { day: last, withMissed: true, nowMs });
    due.push({ institution, first, last });
  });
  const balance = await trialBalanceFor(due, refuse);
  if (balance === null) return { closed: [], refusals };
  const ended = due
    .map((one) => ({
      ...one,
      last: Math.min(one.last, trialBalanceDate(one.institution, balance) - 1),
    }))
    .filter(({ first, last }) => last >= first);
  return { closed: await closeDates(ended, balance, refuse, onProgress), refusals };
}

function dateNow({ clock, timeZone }: Institution, nowMs = Number.POSITIVE_INFINITY): Day {
  return dateIn(timeZone, Math.min(nowMs, clock.nowMs()));
}

/**
 * Returns the date, in the bank's time zone, of the earliest of the units' timestamps in a trial
 * balance. No later date can be closed with that trial balance, whatever other clocks say.
 */
function trialBalanceDate({ timeZone }: Institution, { cuts }: TrialBalance): Day {
  return dateIn(timeZone, Math.min(...cuts.map(({ timestamp }) => Number(timestamp / MS_NS))));
}

function inFuture({ ledger, timeZone }: Institution, day: Day, open: Day): BankError {
  return new BankError(
    'day_in_future',
    `day: ${formatDay(day)} has not begun in ${timeZone}; the next to close is ${formatDay(open)} for ${ledger.currency}`,
  );
}

function recordIn(refusals: CloseResults['refusals']): Refuse {
  return (institution, error) => {
    if (!isOfOneInstitution(error)) throw error;
    refusals.set(institution, error);
  };
}

/**
 * Runs one step of the day close for each institution, and returns the items that succeeded. Errors
 * go to `refuse`.
 */
async function forEach<Item extends Pick<DatesToClose, 'institution'>>(
  items: readonly Item[],
  refuse: Refuse,
  step: (item: Item) => Promise<void>,
): Promise<Item[]> {
  const passed: Item[] = [];
  await inParallel(items, INSTITUTIONS_AT_ONCE, async (item) => {
    try {
      await step(item);
      passed.push(item);
    } catch (error) {
      refuse(item.institution, error);
    }
  });
  return passed;
}

async function assertNext(
  institution: Institution,
  open: Day,
  { day, withMissed, nowMs }: CloseRequest,
): Promise<void> {
  const { client, ledger, firstDay } = institution;
  const [requested, next] = [formatDay(day), `${formatDay(open)} for ${ledger.currency}`];
  const date = dateNow(institution, nowMs);
  if (day > date) throw inFuture(institution, day, open);
  if (day < Math.max(firstDay, open - 1) || day > open + (withMissed ? MISSED_DATES_MAX : 0)) {
    const between = withMissed
      ? `, or a date up to ${MISSED_DATES_MAX} days later with --with-missed`
      : ', or close the dates between too (--with-missed)';
    throw new BankError(
      'day_not_next',
      `day: ${requested} is not the next to close; take ${next}${day > open ? between : ''}`,
    );
  }
  // Don't let a scheduler charge real borrowers from a `firstDay` that was copied from an example.
  if (open !== firstDay || day === open || day < date - 1 || !isSimulatedDay(institution, open))
    return;
  const accrued = (await institution.present()).terms.flatMap(({ deposit }) =>
    deposit ? [institution.coded('accrued', deposit.codes.accrued)] : [],
  );
  const firsts = await Promise.all(
    [institution.own('granted'), ...new Set(accrued)].map((id) =>
      client.accountTransfers(id, { limit: 1 }),
    ),
  );
  if (firsts.every(({ transfers }) => transfers.length === 0)) return;
  throw new BankError(
    'day_stale',
    `the loans and deposits of ${ledger.currency} count from its first day ${formatDay(open)}, long before the institution was opened, and would bear interest for all days since; correct firstDay with 'evenkeel bank open'. If firstDay is right, first close only that date`,
  );
}

/**
 * Takes one trial balance for all institutions that have days to close. Returns null if there are
 * none, or if it fails. A failure is passed to `refuse` for each institution instead of being
 * thrown, because a caller that may not take trial balances can still have other work.
 */
async function trialBalanceFor(
  due: readonly DatesToClose[],
  refuse: Refuse,
): Promise<TrialBalance | null> {
  if (due.length === 0) return null;
  return takeTrialBalance(due.map(({ institution }) => institution)).catch((error: unknown) => {
    for (const { institution } of due) refuse(institution, error);
    return null;
  });
}

async function closeDates(
  due: readonly DatesToClose[],
  balance: TrialBalance,
  refuse: Refuse,
  onProgress: CloseProgress | undefined,
): Promise<Closed[]> {
  const fixed = await forEach(due, refuse, async ({ institution, first, last }) => {
    assert(first <= last && last <= trialBalanceDate(institution, balance), 'a date has not begun');
    assertShown(institution, balance);
    await institution.fixOpening(first);
    await enterV3ForTerms(institution);
  });
  const closed: Closed[] = [];
  const cut = await withCuts(fixed, balance, refuse, onProgress);
  await forEach(cut, refuse, async ({ institution, last, days }) => {
    const isNew = await recordClose(institution, days, balance.epoch);
    closed.push({ institution, closed: await institution.controlRecords.closed(last), isNew });
  });
  return closed;
}

/**
 * Computes the cut-offs and closing balances of all institutions' days to close, in one pass over
 * the ledger's events. If it needs events that have been archived and deleted, it refuses the
 * institutions that depend on them and restarts after the archived range (`passed`) with the rest.
 */
async function withCuts(
  all: readonly DatesToClose[],
  balance: TrialBalance,
  refuse: Refuse,
  onProgress: CloseProgress | undefined,
  passed = 0n,
): Promise<(DatesToClose & { readonly days: DayCut[] })[]> {
  if (all.length === 0) return [];
  try {
    const { client } = all[0]!.institution;
    const cuts = await cutsOfDates(all, balance, { client, horizon: passed, onProgress });
    return all.map((dates, i) => ({ ...dates, days: cuts[i]! }));
  } catch (error) {
    if (!(error instanceof ArchivedError) || error.horizon <= passed) {
      for (const { institution } of all) refuse(institution, error);
      return [];
    }
    const others = await forEach(all, refuse, async (dates) => {
      if (!(await needsArchived(dates, balance, error.horizon))) return;
      throw new BankError(
        'archived',
        `${dates.institution.ledger.currency} can't close ${formatDay(dates.first)}, because the transfers after that day's end are archived; restore the backup to a second cluster, and name it with 'evenkeel day close --restored' (docs/reference/backups.md#an-open-day-behind-the-horizon)`,
      );
    });
    return withCuts(others, balance, refuse, onProgress, error.horizon);
  }
}

/**
 * Records these business days as closed in the ledger, in order, with their cut-offs and balances.
 * `epoch` is the number of the cluster-wide snapshot that they were computed from. Returns true if
 * this call closed the last day, and false if a concurrent caller did.
 */
export async function recordClose(
  institution: Institution,
  days: readonly DayCut[],
  epoch: number,
): Promise<boolean> {
  const { controlRecords, firstDay } = institution;
  for (let left = days; ;) {
    const { day } = left[0]!;
    const before = day > firstDay ? await controlRecords.closed(day - 1) : null;
    const { entries, count } = chainOf(left, before, epoch);
    const isNew = (await controlRecords.enter(day, 'the close', entries)) === 'created';
    const open = isNew ? day + count : await institution.today();
    if (open <= day)
      throw new BankError(
        'refused',
        `another entry in the control records of ${institution.ledger.currency} has the id of the close of ${formatDay(day)}; find the program that booked it`,
      );
    left = left.slice(open - day);
    if (left.length === 0) return isNew;
  }
}

/**
 * Returns the records to store atomically to close the first of `days` and all following days that
 * share its cut-off, and the number of days covered. `before` is the previous closed day, if any.
 */
function chainOf(
  days: readonly DayCut[],
  before: ClosedDay | null,
  epoch: number,
): { entries: ControlEntry[]; count: number } {
  const { day, cuts, balances } = days[0]!;
  // Cut-offs must not go backwards, even if the previous day was cut after this day's midnight.
  const shared = before !== null && !isLater(cuts, before.cuts) ? before : null;
  const end = days.findIndex((one, i) => i > 0 && isLater(one.cuts, shared?.cuts ?? cuts));
  const [first, ...others] = days
    .slice(0, end < 0 ? days.length : end)
    .map((one) => closedEntry(one.day, shared?.cutDay ?? day, shared?.epoch ?? epoch));
  const own =
    shared === null
      ? [...cuts.map((cut) => cutEntry(day, cut)), ...balances.map((one) => balanceEntry(day, one))]
      : [];
  return { entries: [first!, ...own, ...others], count: 1 + others.length };
}

/**
 * Whether `cuts` is later than `than` in some unit, and earlier in none. Both must list the units
 * in the same order.
 */
function isLater(cuts: readonly CutOff[], than: readonly CutOff[]): boolean {
  const gaps = cuts.map(({ timestamp }, i) => timestamp - than[i]!.timestamp);
  return gaps.some((gap) => gap > 0n) && gaps.every((gap) => gap >= 0n);
}
