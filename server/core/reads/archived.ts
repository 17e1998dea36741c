/**
 * The error `archived`: a read needs a transfer that is old enough to be archived and deleted. That
 * depends on a replicated cut-off time (horizon), never on what a replica has really deleted so
 * far, so all replicas agree.
 */
import type { Horizon } from '../../../ledger/horizon.ts';
import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { EvenkeelError } from '../error.ts';
import { u64At } from '../words.ts';
import { boundsOf, FilterBit, hasBit } from './filter.ts';
import type { UnitPage } from './page.ts';
import type { MachineReads } from './source.ts';

export class ArchivedError extends EvenkeelError {
  /** The time (ns) up to which transfers are archived. A read that begins after it would work. */
  readonly horizon: bigint;
  /** For a look-up, the indexes in the request of the ids that are archived. Otherwise empty. */
  readonly positions: readonly number[];

  constructor(horizon: bigint, positions: readonly number[] = []) {
    const until = `timestamp ${horizon}`;
    const text =
      positions.length === 0
        ? `transfers up to ${until} are archived; ask for later ones, or read the backup`
        : `ids[${positions[0]}]: transfers up to ${until} are archived, and this id is from before then; look for the transfer in the backup`;
    super('archived', `archived: ${text}`);
    this.horizon = horizon;
    this.positions = positions;
  }
}

/**
 * A time range whose transfers may be missing because they are archived. It ends at `row`, a time
 * of booking in this unit. `time` is the bound reported to clients, which is valid for all units.
 */
export interface ArchiveGap {
  readonly row: bigint;
  readonly time: bigint;
}

/**
 * Returns the time range in which this account's transfers with this code may be missing because
 * they are archived, or null if none are. A null `accountId` or `code` means any. `horizon` is the
 * unit's archiving cut-off.
 */
export function gapOf(
  horizon: Horizon | null,
  accountId: Uint32Array | null,
  code: number | null,
): ArchiveGap | null {
  const row = horizon?.completeAfter(accountId, code) ?? 0n;
  return row === 0n ? null : { row, time: row === horizon!.row ? horizon!.time : row };
}

export function createdAt(machine: MachineReads, handle: number): bigint {
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  return u64At(record, AccountWord.timestamp);
}

export function archivedPage({ time }: ArchiveGap): UnitPage {
  return { more: true, isArchived: true, position: time, rows: [] };
}

/**
 * Reads a page of the filter's time range without entering the archived range `gap`; `read` gets
 * the start time. Oldest first, a range that reaches into `gap` yields an empty page flagged as
 * archived. Newest first, the page ends at the gap and reports `more`, so that only the next page
 * fails.
 */
export function pageAfterGap(
  gap: ArchiveGap | null,
  filter: Uint32Array,
  read: (from: bigint) => UnitPage,
): UnitPage {
  const { from, to } = boundsOf(filter);
  if (gap === null || from > gap.row) return read(from);
  if (to <= gap.row || !hasBit(filter, FilterBit.reversed)) return archivedPage(gap);
  const page = read(gap.row + 1n);
  return page.more ? page : { ...page, more: true, position: gap.row + 1n };
}
