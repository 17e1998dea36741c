// Checks that the bank can still do its bookkeeping without the transfers that a new archive
// horizon deletes. A horizon can't be undone.

import { DAY_MS, parseDay } from '../../../bank/basics/dates.ts';
import { KEPT_HISTORY } from '../../../bank/basics/kept.ts';
import { endOfDate } from '../../../bank/institution/calendar.ts';
import { REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { type ReadAll, readInstitutions } from '../../api/services/read-all.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ArchiveOperation } from '../../core/registry/access-change.ts';
import { type ClusterHorizon, covers } from '../../core/registry/horizon.ts';

/** Maximum ledgers to name in an error message. */
const NAMED_LEDGERS_MAX = 32;

/**
 * Checks that archiving the transfers up to a new time (horizon) deletes nothing that the bank
 * still needs. Throws:
 * - `base_differs` if its rules for which transfers to keep, or which old ids to refuse, are wrong;
 * - `day_open` if a business day before that time is not closed;
 * - `unavailable` if the ledger can't be read.
 */
export async function assertBooksAllow(
  { horizon, ignoredLedgers = [] }: ArchiveOperation,
  previous: ClusterHorizon | null,
  read: ReadAll,
): Promise<void> {
  const timeMs = Number(BigInt(horizon.time) / 1_000_000n);
  const problem =
    rulesProblem(horizon, previous) ?? (await idsProblem(horizon, previous, timeMs, read));
  if (problem !== null) {
    const text = `base_differs: the base ${problem}; make it again with 'evenkeel backup --base', using the same release as the server`;
    throw new EvenkeelError('base_differs', text);
  }
  await assertDaysClosed(timeMs, ignoredLedgers, read);
}

/**
 * Archiving deletes the transfers up to a time (horizon), except those that its rules keep. Returns
 * what is wrong with a new horizon's rules, such as losing the history of loans, or null.
 * `Horizon.follows` checks separately that no earlier rule is dropped.
 */
function rulesProblem(
  { rules, time }: ClusterHorizon,
  previous: ClusterHorizon | null,
): string | null {
  const whole = rules.filter(({ since }) => BigInt(since) <= BigInt(previous?.time ?? 0));
  if (!KEPT_HISTORY.every((rule) => covers(whole, rule)))
    return "does not keep the history of the bank's loans";
  if (!covers(whole, REMOTE_NOTES)) return 'does not keep the notes of all transfers that stay';
  const isInForce = rules.every(({ since }) => BigInt(since) <= BigInt(time));
  return isInForce ? null : 'has a keep rule that begins after its time';
}

/**
 * Transfer ids may begin with a time. Archiving forbids new transfers with ids in an old range of
 * times, because it can't detect duplicates of deleted ones. Returns what is wrong with that range,
 * or null. It should run from a day before the first account up to a day before the archive's
 * cut-off (horizon).
 */
async function idsProblem(
  { idsFromMs, idsToMs }: ClusterHorizon,
  previous: ClusterHorizon | null,
  timeMs: number,
  read: ReadAll,
): Promise<string | null> {
  if (idsToMs > Math.max(timeMs - DAY_MS, previous?.idsToMs ?? 0))
    return 'retires ids of the last day before its time';
  if (idsFromMs === previous?.idsFromMs) return null;
  const [first] = (await read(Ledger.method.queryAccounts, { limit: 1 })).accounts;
  const firstMs = first === undefined ? timeMs : Number(first.timestamp / 1_000_000n);
  // The second day allows for a spread (sharded) account, whose parts have different timestamps.
  const isEarly = idsFromMs < Math.min(firstMs, timeMs) - 2 * DAY_MS;
  return isEarly ? "retires ids from long before the cluster's first account" : null;
}

async function assertDaysClosed(
  timeMs: number,
  ignored: readonly number[],
  read: ReadAll,
): Promise<void> {
  const { institutions, unreadableLedgers } = await readInstitutions(read);
  const isChecked = (ledger: number): boolean => !ignored.includes(ledger);
  // A rehearsed business day is never overdue, because it ends only when it is closed.
  const open = institutions
    .filter(
      ({ timeZone, openDay, overdueDays }) =>
        overdueDays > 0 && endOfDate(timeZone, parseDay('day', openDay)) <= timeMs,
    )
    .map(({ ledger }) => ledger)
    .filter(isChecked);
  if (open.length > 0) {
    const text = `day_open: a business day that ended before the horizon is not closed, and closing it needs the transfers since that day; run 'evenkeel day close' for ${ledgersText(open)}, or skip a ledger with --ignore-ledger`;
    throw new EvenkeelError('day_open', text);
  }
  const unreadable = unreadableLedgers.filter(isChecked);
  if (unreadable.length > 0) {
    const text = `day_open: the control records of ${ledgersText(unreadable)} can't be read, so a day before the horizon may be open; 'evenkeel day status --all' gives the reason, and --ignore-ledger skips such a ledger`;
    throw new EvenkeelError('day_open', text);
  }
}

/**
 * Lists ledgers for an error message, by number only, because the caller may have no right to read
 * them.
 */
function ledgersText(ledgers: readonly number[]): string {
  const named = ledgers.slice(0, NAMED_LEDGERS_MAX).map((ledger) => `ledger ${ledger}`);
  if (ledgers.length > named.length) named.push(`and ${ledgers.length - named.length} more`);
  return named.join(', ');
}
