import { RECORD_KIND } from '../../../../ledger/audit-layout.ts';
import { EventRowWord, PendingState, WORD_BYTES } from '../../../../ledger/layout.ts';
import { ERASURE_REASON_WORD, ErasureReason } from '../../../../ledger/note.ts';

/**
 * Describes a table or index for its Merkle tree. A row is read and written as its key columns,
 * followed by its value columns.
 */
export interface TableLayout {
  /**
   * The key columns by name, each with its width in the Merkle tree in words: 2 for an integer,
   * more for a blob.
   */
  readonly key: Readonly<Record<string, number>>;
  readonly values?: string;
  /** For an index, the name of the indexed table. Undefined for a table. */
  readonly of?: string;
  /** For a partial index, its SQL condition. */
  readonly where?: string;
}

const eventByteIs = (word: number, value: number): string =>
  `substr(row, ${word * WORD_BYTES + 1}, 1) = x'${value.toString(16).padStart(2, '0')}'`;

/**
 * SQL condition of the partial index event_erasure: audit events for a user's erasure of a
 * transfer's remittance information. A query must repeat it exactly to use the index.
 */
export const IS_USER_ERASURE = `${eventByteIs(EventRowWord.kind, RECORD_KIND.erasure)}
    AND ${eventByteIs(EventRowWord.body + ERASURE_REASON_WORD, ErasureReason.requested)}`;

export const INTEGER = 2;
const PENDING = { key: { timestamp: INTEGER }, values: 'state, deadline, resolved, crc' };
const EVENT = { key: { sequence: INTEGER }, values: 'row' };

/**
 * All tables and indexes that have a Merkle tree. The order is part of the file format, so add new
 * ones at the end. The first 7 change in most commits, and their top nodes share a page with the
 * root.
 * account_row.id and note_row.timestamp are left out, because they only repeat a part of the row
 * for an index.
 */
export const LAYOUTS = {
  // The CRC-32 covers all other columns.
  meta: { key: { id: INTEGER }, values: 'crc' },
  account_block: { key: { place: INTEGER }, values: 'block' },
  transfer_row: { key: { timestamp: INTEGER }, values: 'row' },
  run_list: { key: { rowid: INTEGER }, values: 'transfer_count, list, crc' },
  run_segment: { key: { run: INTEGER, last_key: 6 }, values: 'fences' },
  run_block: { key: { place: INTEGER }, values: 'entries' },
  opened: { key: { far_unit: INTEGER, sequence: INTEGER }, values: 'row' },
  decision: { key: { home_unit: INTEGER, sequence: INTEGER }, values: 'row' },
  channel: { key: { other_unit: INTEGER }, values: 'row' },
  transfer_id: { key: { id: 4 }, values: 'timestamp, burnt' },
  pending_row: PENDING,
  pending_unresolved: { ...PENDING, of: 'pending_row', where: `state = ${PendingState.pending}` },
  requested_row: { key: { timestamp: INTEGER }, values: 'amount' },
  account_row: { key: { rowid: INTEGER }, values: 'row' },
  event: EVENT,
  note_row: { key: { sequence: INTEGER }, values: 'row' },
  note_time: { key: { timestamp: INTEGER, sequence: INTEGER }, of: 'note_row' },
  blocking_row: { key: { timestamp: INTEGER } },
  seal: { key: { epoch: INTEGER, part: INTEGER }, values: 'row' },
  event_erasure: { ...EVENT, of: 'event', where: IS_USER_ERASURE },
  note_part: { key: { number: INTEGER }, values: 'first_timestamp, last_timestamp, fences' },
  note_reference: { key: { place: INTEGER }, values: 'entries' },
  note_erasure: { key: { id: INTEGER }, values: 'log_index' },
  archive: { key: { rowid: INTEGER }, values: 'horizon, base, pruned' },
  base_part: { key: { epoch: INTEGER, kind: INTEGER, number: INTEGER }, values: 'frame, crc' },
  kept_row: { key: { account: 4, timestamp: INTEGER } },
} as const satisfies Record<string, TableLayout>;

export type TableName = keyof typeof LAYOUTS;

export const TABLE_NAMES = Object.keys(LAYOUTS) as TableName[];
