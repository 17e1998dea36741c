import assert from 'node:assert/strict';
import { ArchivedError, type TrialBalance } from '../../client/index.ts';
import { type Day, dateIn, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { isOfOneInstitution } from '../basics/own-fault.ts';
import type { ClosedDay } from '../control-records/control-records.ts';
import {
  balanceEntry,
  type Cut,
  closedEntry,
  cutEntry,
  type Entry,
} from '../control-records/entries.ts';
import { isRehearsed, MS_NS } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { amendForTerms } from '../institution/version.ts';
import {
  assertShown,
  cutsOfDates,
  type Dates,
  type DayCut,
  needsArchived,
  sealUnits,
} from './cuts.ts';

export interface Closing {
  readonly day: Day;
  /** Dates before the day that are not closed are closed too. */
  readonly withMissed: boolean;
  /** The cluster's clock says which dates may be closed. This time counts only if it is earlier. */
  readonly nowMs?: number | undefined;
}

export interface Closed {
  readonly institution: Institution;
  readonly closed: ClosedDay;
  /** False if somebody else has closed the day, whose result this is. */
  readonly isNew: boolean;
}

/** Hears how many events since the first midnight were read. */
export type Tell = (events: number) => void;

/** Hears why an institution's dates are not closed. The others go on unless it throws. */
type Refuse = (institution: Institution, error: unknown) => void;

/** Has the last closed day of each institution that had one to close, or why it could not. */
export interface Closings {
  readonly closed: Closed[];
  readonly refusals: Map<Institution, Error>;
}

const INSTITUTIONS_AT_ONCE = 32;
/** Missed dates that share a cut are entered in one chain. */
export const MISSED_DATES_MAX = 1_000;

/**
 * Closes a business day of institutions of one cluster, while bookings go on. A date that has ended
 * is cut at its midnight, and any other now. If the day is refused for one institution, none is closed.
 */
export function closeDay(
  institutions: readonly Institution[],
  closing: Closing,
  tell?: Tell,
): Promise<Closed[]> {
  const refuse: Refuse = (_, error) => {
    throw error;
  };
  return closeDate(institutions, closing, refuse, tell);
}

/** Does what `closeDay` does, but an institution whose day is refused does not hold up the others. */
export async function closeDayOfEach(
  institutions: readonly Institution[],
  closing: Closing,
  tell?: Tell,
): Promise<Closings> {
  const refusals: Closings['refusals'] = new Map();
  return { closed: await closeDate(institutions, closing, noteIn(refusals), tell), refusals };
}

async function closeDate(
  institutions: readonly Institution[],
  closing: Closing,
  refuse: Refuse,
  tell: Tell | undefined,
): Promise<Closed[]> {
  const { day } = closing;
  const due: Dates[] = [];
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
  const balance = await sealFor(due, refuse);
  if (balance !== null) {
    const begun = await forEach(due, refuse, async ({ institution, first }) => {
      if (day > sealedDate(institution, balance)) throw inFuture(institution, day, first);
    });
    closed.push(...(await closeDates(begun, balance, refuse, tell)));
  }
  const byInstitution = new Map(closed.map((one) => [one.institution, one]));
  return institutions.flatMap((institution) => byInstitution.get(institution) ?? []);
}

/**
 * Closes every date that has ended in its institution's zone, and gives the last of each. If there is
 * none, it only reads. An institution whose dates are refused does not hold up the others.
 * `nowMs` is as in `Closing`.
 */
export async function closeEndedDays(
  institutions: readonly Institution[],
  nowMs?: number,
  tell?: Tell,
): Promise<Closings> {
  const due: Dates[] = [];
  const refusals: Closings['refusals'] = new Map();
  const refuse = noteIn(refusals);
  const all = institutions.map((institution) => ({ institution }));
  await forEach(all, refuse, async ({ institution }) => {
    const first = await institution.today();
    const last = dateNow(institution, nowMs) - 1;
    if (last < first) return;
    await assertNext(institution, first, { day: last, withMissed: true, nowMs });
    due.push({ institution, first, last });
  });
  const balance = await sealFor(due, refuse);
  if (balance === null) return { closed: [], refusals };
  const ended = due
    .map((one) => ({ ...one, last: Math.min(one.last, sealedDate(one.institution, balance) - 1) }))
    .filter(({ first, last }) => last >= first);
  return { closed: await closeDates(ended, balance, refuse, tell), refusals };
}

function dateNow({ clock, timeZone }: Institution, nowMs = Number.POSITIVE_INFINITY): Day {
  return dateIn(timeZone, Math.min(nowMs, clock.nowMs()));
}

/** Gives the date that all units have reached. Any other clock may be ahead of theirs. */
function sealedDate({ timeZone }: Institution, { cuts }: TrialBalance): Day {
  return dateIn(timeZone, Math.min(...cuts.map(({ timestamp }) => Number(timestamp / MS_NS))));
}

function inFuture({ ledger, timeZone }: Institution, day: Day, open: Day): BankError {
  return new BankError(
    'day_in_future',
    `day: ${formatDay(day)} has not begun in ${timeZone}; the next to close is ${formatDay(open)} for ${ledger.currency}`,
  );
}

function noteIn(refusals: Closings['refusals']): Refuse {
  return (institution, error) => {
    if (!isOfOneInstitution(error)) throw error;
    refusals.set(institution, error);
  };
}

/** Does a step of the close for each institution, and gives those that were not refused. */
async function forEach<Item extends Pick<Dates, 'institution'>>(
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
  { day, withMissed, nowMs }: Closing,
): Promise<void> {
  const { client, ledger, firstDay } = institution;
  const [asked, next] = [formatDay(day), `${formatDay(open)} for ${ledger.currency}`];
  const date = dateNow(institution, nowMs);
  if (day > date) throw inFuture(institution, day, open);
  if (day < Math.max(firstDay, open - 1) || day > open + (withMissed ? MISSED_DATES_MAX : 0)) {
    const between = withMissed
      ? `, or a date up to ${MISSED_DATES_MAX} days later with --with-missed`
      : ', or close the dates between too (--with-missed)';
    throw new BankError(
      'day_not_next',
      `day: ${asked} is not the next to close; take ${next}${day > open ? between : ''}`,
    );
  }
  // A scheduler must not charge today's borrowers for a first day that was copied from an example.
  if (open !== firstDay || day === open || day < date - 1 || !isRehearsed(institution, open))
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
    `the loans and deposits of ${ledger.currency} count from its first day ${formatDay(open)}, long before it was opened, and would bear interest for all days since; correct firstDay with 'evenkeel bank open', or if it is right, close that date by itself`,
  );
}

/** The caller may lack the right to seal for these, and still have work to do for others. */
async function sealFor(due: readonly Dates[], refuse: Refuse): Promise<TrialBalance | null> {
  if (due.length === 0) return null;
  return sealUnits(due.map(({ institution }) => institution)).catch((error: unknown) => {
    for (const { institution } of due) refuse(institution, error);
    return null;
  });
}

async function closeDates(
  due: readonly Dates[],
  balance: TrialBalance,
  refuse: Refuse,
  tell: Tell | undefined,
): Promise<Closed[]> {
  const fixed = await forEach(due, refuse, async ({ institution, first, last }) => {
    assert(first <= last && last <= sealedDate(institution, balance), 'a date has not begun');
    assertShown(institution, balance);
    await institution.fixOpening(first);
    await amendForTerms(institution);
  });
  const closed: Closed[] = [];
  const cut = await withCuts(fixed, balance, refuse, tell);
  await forEach(cut, refuse, async ({ institution, last, days }) => {
    const isNew = await enter(institution, days, balance.epoch);
    closed.push({ institution, closed: await institution.controlRecords.closed(last), isNew });
  });
  return closed;
}

/**
 * All institutions share one reading of the events. If that meets a horizon, it begins again without
 * those that need what is archived. Each round has a later horizon, so there are few.
 */
async function withCuts(
  all: readonly Dates[],
  balance: TrialBalance,
  refuse: Refuse,
  tell: Tell | undefined,
  passed = 0n,
): Promise<(Dates & { readonly days: DayCut[] })[]> {
  if (all.length === 0) return [];
  try {
    const { client } = all[0]!.institution;
    const cuts = await cutsOfDates(all, balance, { client, horizon: passed, tell });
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
    return withCuts(others, balance, refuse, tell, error.horizon);
  }
}

/**
 * Enters the dates in order, and gives true if this call has closed the last. Others may close some
 * meanwhile. Each round finds one date more closed or throws, so there are no more rounds than dates.
 */
export async function enter(
  institution: Institution,
  days: readonly DayCut[],
  epoch: number,
): Promise<boolean> {
  const { controlRecords, firstDay } = institution;
  for (let left = days; ; ) {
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

/** Gives the entries of the first date, and of those after it that have no time of their own. */
function chainOf(
  days: readonly DayCut[],
  before: ClosedDay | null,
  epoch: number,
): { entries: Entry[]; count: number } {
  const { day, cuts, balances } = days[0]!;
  // Cuts ascend with their days, also where an earlier day was cut after this one's midnight.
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

/** True if some unit is cut later, and none earlier. Both list the units in order. */
function isLater(cuts: readonly Cut[], than: readonly Cut[]): boolean {
  const gaps = cuts.map(({ timestamp }, i) => timestamp - than[i]!.timestamp);
  return gaps.some((gap) => gap > 0n) && gaps.every((gap) => gap >= 0n);
}
