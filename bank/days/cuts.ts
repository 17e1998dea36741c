import type { EvenkeelClient, LedgerEvent, TrialBalance } from '../../client/index.ts';
import { addTo, min } from '../basics/bigint.ts';
import { CLEARING, debitBalance } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { ClosingBalance, CutOff } from '../control-records/entries.ts';
import { isSimulatedDay, lastMomentOf } from '../institution/calendar.ts';
import { assertUnitsAnswer, type Institution } from '../institution/institution.ts';

// Computes the closing balances of business days without stopping bookings. A trial balance is a
// consistent snapshot of all units, and nothing more can be booked before it. A day that ended
// earlier is cut off at its midnight, and its balances are the trial balance minus what the units
// have booked since.

/** The range of dates that an institution is to close, inclusive. */
export interface DatesToClose {
  readonly institution: Institution;
  readonly first: Day;
  readonly last: Day;
}

export interface DayCut {
  readonly day: Day;
  readonly cuts: readonly CutOff[];
  readonly balances: readonly ClosingBalance[];
}

/** Posted debits minus posted credits, by account code. */
type Sums = Map<number, bigint>;

/**
 * A day that is being closed. `since` sums what was booked after its cut-off, up to the next day's
 * cut-off or the trial balance.
 */
interface Period extends Pick<DayCut, 'day' | 'cuts'> {
  readonly since: Sums;
}

interface EventSource {
  /** A client of the cluster in which the trial balance was taken. */
  readonly client: EvenkeelClient;
  /**
   * The timestamp up to which events have been archived and deleted, or 0. Reading starts after it,
   * so the caller must leave out institutions that need older events.
   */
  readonly horizon: bigint;
  /** Progress callback, which receives the number of events read so far. */
  readonly onProgress: ((events: number) => void) | undefined;
}

const UNITS_AT_ONCE = 8;

/**
 * Takes one trial balance (a consistent snapshot of all units) that covers the institutions'
 * ledgers. Throws if it doesn't balance.
 */
export async function takeTrialBalance(
  institutions: readonly Institution[],
  client: EvenkeelClient = institutions[0]!.client,
): Promise<TrialBalance> {
  const { ledger, units } = institutions[0]!;
  await assertUnitsAnswer(client, units);
  const balance = await client.trialBalance(
    0,
    institutions.length === 1 ? { ledger: ledger.number } : {},
  );
  if (balance.wrong.length > 0)
    throw new BankError(
      'refused',
      `the books do not balance, so no day is closed: ${balance.wrong[0]}`,
    );
  return balance;
}

/**
 * Returns the cut-offs and closing balances of each institution's dates, in the order of `all`.
 * Rolls the trial balance back by the events booked after each cut-off.
 */
export async function cutsOfDates(
  all: readonly DatesToClose[],
  balance: TrialBalance,
  { client, horizon, onProgress }: EventSource,
): Promise<DayCut[][]> {
  const sums = all.map(({ institution }) => sumsOf(institution, balance));
  const periods = all.map((dates) => periodsOf(dates, balance.cuts));
  const byLedger = new Map(
    all.map(({ institution }, i) => [institution.ledger.number, periods[i]!]),
  );
  for (const sums of balance.ledgers) if (isUnposted(sums)) byLedger.delete(sums.ledger);
  let events = 0;
  await inParallel([...balance.cuts.entries()], UNITS_AT_ONCE, async ([i, cut]) => {
    const starts = [...byLedger.values()].map(([first]) => first!.cuts[i]!.timestamp);
    const start = starts.reduce(min, cut.timestamp);
    for await (const batch of eventsUpTo(client, start > horizon ? start : horizon, cut)) {
      for (const event of batch) addEvent(byLedger, i, event);
      events += batch.length;
      onProgress?.(events);
    }
  });
  return periods.map((ofOne, i) => rolledBack(sums[i]!, ofOne));
}

/**
 * Whether nothing was ever posted in the ledger. Its balances then need no rolling back, however
 * old the dates are.
 */
function isUnposted({ codes }: TrialBalance['ledgers'][number]): boolean {
  return codes.every(({ debitsPosted }) => debitsPosted === 0n);
}

/**
 * Whether computing the first date's closing balances needs archived events, which are those up to
 * timestamp `horizon`.
 */
export async function needsArchived(
  { institution, first }: DatesToClose,
  { ledgers }: TrialBalance,
  horizon: bigint,
): Promise<boolean> {
  const { client, controlRecords, firstDay, ledger } = institution;
  if ((lastMomentOf(institution, first) ?? horizon) >= horizon) return false;
  if (isUnposted(ledgers.find((one) => one.ledger === ledger.number)!)) return false;
  // A date that ended before the previous day's cut-off shares that day's balances.
  const before = first > firstDay ? await controlRecords.closed(first - 1) : null;
  if (before?.cuts.every(({ timestamp }) => timestamp >= horizon)) return false;
  const { rows } = await client.accountPage({ ledger: ledger.number, to: horizon, limit: 1 });
  return rows.length > 0;
}

function sumsOf({ ledger }: Institution, { ledgers }: TrialBalance): Sums {
  const { codes } = ledgers.find((one) => one.ledger === ledger.number)!;
  return new Map(codes.map((one) => [one.code, debitBalance(one)]));
}

/**
 * Throws if the trial balance omits the institution's ledger, as it does when the caller may not
 * see it. Call it before computing closing balances from that trial balance.
 */
export function assertShown({ ledger }: Institution, { ledgers }: TrialBalance): void {
  if (ledgers.some((one) => one.ledger === ledger.number)) return;
  throw new BankError(
    'refused',
    `${ledger.currency} is missing from the trial balance; use a caller who is reader and writer of that whole ledger`,
  );
}

function periodsOf(
  { institution, first, last }: DatesToClose,
  sealed: readonly CutOff[],
): Period[] {
  // A simulated past day of a demo or test bank is cut off at the trial balance instead of its
  // midnight, so no later date can end before that.
  const endsWithSeal = isSimulatedDay(institution, first);
  return Array.from({ length: last - first + 1 }, (_, i) => {
    const end = endsWithSeal ? null : lastMomentOf(institution, first + i);
    const cuts = sealed.map(({ unit, timestamp }) => ({
      unit,
      timestamp: min(timestamp, end ?? timestamp),
    }));
    return { day: first + i, cuts, since: new Map() };
  });
}

async function* eventsUpTo(
  client: EvenkeelClient,
  after: bigint,
  { unit, timestamp }: CutOff,
): AsyncGenerator<readonly LedgerEvent[]> {
  if (after >= timestamp) return;
  for await (const { events, isCaughtUp } of client.watchBatches({ unit, after })) {
    const within = events.filter((event) => event.timestamp <= timestamp);
    yield within;
    if (isCaughtUp || within.length < events.length) return;
  }
}

/**
 * Adds a posted transfer to the per-code sums of the period between cut-offs that it falls in. `i`
 * is the index of the event's unit among the cut-offs. If one of its accounts is in another unit,
 * that side counts for the inter-unit clearing code.
 */
function addEvent(byLedger: ReadonlyMap<number, Period[]>, i: number, event: LedgerEvent): void {
  if (event.kind !== 'transfer' && event.kind !== 'posted') return;
  const { ledger, amount } = event.transfer;
  const period = byLedger.get(ledger)?.findLast(({ cuts }) => cuts[i]!.timestamp < event.timestamp);
  if (period === undefined) return;
  addTo(period.since, event.debitAccount?.code ?? CLEARING, amount);
  addTo(period.since, event.creditAccount?.code ?? CLEARING, -amount);
}

function rolledBack(sums: Sums, periods: readonly Period[]): DayCut[] {
  const days = periods.toReversed().map(({ day, cuts, since }) => {
    for (const [code, amount] of since) addTo(sums, code, -amount);
    return { day, cuts, balances: [...sums].map(([code, balance]) => ({ code, balance })) };
  });
  return days.reverse();
}
