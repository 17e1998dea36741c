/**
 * Reads go by the machine's horizon (ledger/horizon.ts), and never by what a replica's books still
 * happen to hold. A read that needs an archived row fails with `archived`.
 */
import type { Horizon } from '../../../ledger/horizon.ts';
import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { EvenkeelError } from '../error.ts';
import { u64At } from '../words.ts';
import { boundsOf, FilterBit, hasBit } from './filter.ts';
import type { UnitPage } from './page.ts';
import type { MachineReads } from './source.ts';

export class ArchivedError extends EvenkeelError {
  /** A read that begins after this time (ns) would work. */
  readonly horizon: bigint;
  /** A look-up has the places of the archived ids in its request here. */
  readonly positions: readonly number[];

  constructor(horizon: bigint, positions: readonly number[] = []) {
    const until = `timestamp ${horizon}`;
    const text =
      positions.length === 0
        ? `transfers up to ${until} are archived; ask for later ones, or read the backup`
        : `ids[${positions[0]}]: transfers up to ${until} are archived, and this id is from before then; only the backup can tell more`;
    super('archived', `archived: ${text}`);
    this.horizon = horizon;
    this.positions = positions;
  }
}

/** Rows of some kind may be missing up to `row`. Callers hear of `time`, which holds for all units. */
export interface Gap {
  readonly row: bigint;
  readonly time: bigint;
}

/** Gives the gap in the rows of this account with this code. Null stands for any. */
export function gapOf(
  horizon: Horizon | null,
  accountId: Uint32Array | null,
  code: number | null,
): Gap | null {
  const row = horizon?.completeAfter(accountId, code) ?? 0n;
  return row === 0n ? null : { row, time: row === horizon!.row ? horizon!.time : row };
}

export function createdAt(machine: MachineReads, handle: number): bigint {
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  return u64At(record, AccountWord.timestamp);
}

export function archivedPage({ time }: Gap): UnitPage {
  return { more: true, isArchived: true, position: time, rows: [] };
}

/**
 * Reads a page of the filter's range from the time that `read` is given. Newest first, the page ends
 * at the gap and leads on, so that the next one fails.
 */
export function pageAfterGap(
  gap: Gap | null,
  filter: Uint32Array,
  read: (from: bigint) => UnitPage,
): UnitPage {
  const { from, to } = boundsOf(filter);
  if (gap === null || from > gap.row) return read(from);
  if (to <= gap.row || !hasBit(filter, FilterBit.reversed)) return archivedPage(gap);
  const page = read(gap.row + 1n);
  return page.more ? page : { ...page, more: true, position: gap.row + 1n };
}
