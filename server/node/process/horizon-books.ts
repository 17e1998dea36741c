// A horizon can't be taken back, so the server makes sure that the books can be kept without what it deletes.

import { DAY_MS, parseDay } from '../../../bank/basics/dates.ts';
import { KEPT_HISTORY } from '../../../bank/basics/kept.ts';
import { endOfDate } from '../../../bank/institution/calendar.ts';
import { REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { type ReadAll, readInstitutions } from '../../api/services/read-all.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ArchiveOperation } from '../../core/registry/access-change.ts';
import { type ClusterHorizon, covers } from '../../core/registry/horizon.ts';

/** A refusal names at most so many ledgers. */
const NAMED_LEDGERS_MAX = 32;

/** Throws `base_differs`, `day_open`, and `unavailable` if the books can't be read. */
export async function assertBooksAllow(
  { horizon, ignoredLedgers = [] }: ArchiveOperation,
  former: ClusterHorizon | null,
  read: ReadAll,
): Promise<void> {
  const timeMs = Number(BigInt(horizon.time) / 1_000_000n);
  const problem =
    rulesProblem(horizon, former) ?? (await idsProblem(horizon, former, timeMs, read));
  if (problem !== null) {
    const text = `base_differs: the base ${problem}; make it again with 'evenkeel backup --base' of the server's release`;
    throw new EvenkeelError('base_differs', text);
  }
  await assertDaysClosed(timeMs, ignoredLedgers, read);
}

/** That no earlier rule is dropped is part of `Horizon.follows`. */
function rulesProblem(
  { rules, time }: ClusterHorizon,
  former: ClusterHorizon | null,
): string | null {
  const whole = rules.filter(({ since }) => BigInt(since) <= BigInt(former?.time ?? 0));
  if (!KEPT_HISTORY.every((rule) => covers(whole, rule)))
    return "does not keep the history of the bank's loans";
  if (!covers(whole, REMOTE_NOTES)) return 'does not keep the notes of all transfers that stay';
  const isInForce = rules.every(({ since }) => BigInt(since) <= BigInt(time));
  return isInForce ? null : 'has a keep rule that begins after its time';
}

/** A base retires the ids from a day before the first account up to a day before its own time. */
async function idsProblem(
  { idsFromMs, idsToMs }: ClusterHorizon,
  former: ClusterHorizon | null,
  timeMs: number,
  read: ReadAll,
): Promise<string | null> {
  if (idsToMs > Math.max(timeMs - DAY_MS, former?.idsToMs ?? 0))
    return 'retires ids of the last day before its time';
  if (idsFromMs === former?.idsFromMs) return null;
  const [first] = (await read(Ledger.method.queryAccounts, { limit: 1 })).accounts;
  const firstMs = first === undefined ? timeMs : Number(first.timestamp / 1_000_000n);
  // The second day allows for the parts of a spread account, which have timestamps of their own.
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
  // A rehearsed day is never overdue: it ends when it is closed.
  const open = institutions
    .filter(
      ({ timeZone, openDay, overdueDays }) =>
        overdueDays > 0 && endOfDate(timeZone, parseDay('day', openDay)) <= timeMs,
    )
    .map(({ ledger }) => ledger)
    .filter(isChecked);
  if (open.length > 0) {
    const text = `day_open: a business day that ended before the horizon is not closed, and closing it needs the transfers since; have 'evenkeel day close' run for ${ledgersText(open)}, or pass one with --ignore-ledger`;
    throw new EvenkeelError('day_open', text);
  }
  const unreadable = unreadableLedgers.filter(isChecked);
  if (unreadable.length > 0) {
    const text = `day_open: the control records of ${ledgersText(unreadable)} can't be read, so a day before the horizon may be open; 'evenkeel day status --all' gives the reason, and --ignore-ledger passes such a ledger`;
    throw new EvenkeelError('day_open', text);
  }
}

/** The caller need not be a reader of these ledgers, and so learns no more than their numbers. */
function ledgersText(ledgers: readonly number[]): string {
  const named = ledgers.slice(0, NAMED_LEDGERS_MAX).map((ledger) => `ledger ${ledger}`);
  if (ledgers.length > named.length) named.push(`and ${ledgers.length - named.length} more`);
  return named.join(', ');
}
