import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import type { RowBlock } from '../file/row-block.ts';
import { ROW_COUNT, unpackStored, WHOLE_ROW_BYTES } from '../file/stored-row.ts';

const TABLE = 'transfer_row';
const COUNT_AFTER = `SELECT coalesce(sum(${ROW_COUNT}), 0) FROM ${TABLE} WHERE timestamp > ?`;

type Stored = [key: bigint, value: Buffer];

/**
 * Selects up to `limit` stored transfers with booking times from `from` through `to`, newest first
 * if `reversed`.
 */
export interface RowSpan {
  readonly from: bigint;
  readonly to: bigint;
  readonly limit: number;
  readonly reversed?: boolean;
}

/**
 * The rows of one block that a query selects: from index `begin` up to, but not including, `end`.
 */
interface BlockRange {
  readonly block: RowBlock;
  readonly begin: number;
  readonly end: number;
}

/**
 * Reads stored transfers by booking time, whether they are packed into blocks or stored singly.
 * Throws if a value is corrupt.
 */
export class StoredRows {
  readonly #file: CheckedFile;
  readonly #table: CheckedTable;
  /**
   * Cache of the block read last, valid for timestamps from `from` through `key`. Rows never
   * change, and those requested together are usually stored together.
   */
  #last: { readonly from: bigint; readonly key: bigint; readonly block: RowBlock } | null = null;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#table = tableOf(file.database, TABLE);
  }

  /** Returns the stored transfer that was booked at `timestamp`, or null if there is none. */
  at(timestamp: bigint): Uint32Array | null {
    const block = this.#reaching(timestamp);
    if (block === null) return null;
    const row = new Uint32Array(TRANSFER_ROW_WORDS);
    block.copyRow(Math.min(block.countBefore(timestamp), block.count - 1), row, 0);
    const isAtTime =
      row[TransferRowWord.rowTimestamp] === Number(timestamp & 0xffff_ffffn) &&
      row[TransferRowWord.rowTimestamp + 1] === Number(timestamp >> 32n);
    return isAtTime ? row : null;
  }

  /** Returns the transfer rows that `span` selects, concatenated in its order. */
  within(span: RowSpan): Uint32Array {
    const parts = this.#file.reading(TABLE, () =>
      tablesOf(this.#file.database).atomically(() => this.#partsOf(span)),
    );
    const count = parts.reduce((sum, { begin, end }) => sum + end - begin, 0);
    const rows = new Uint32Array(Math.min(count, span.limit) * TRANSFER_ROW_WORDS);
    let at = 0;
    for (const { block, begin, end } of parts) {
      const taken = Math.min(end - begin, (rows.length - at) / TRANSFER_ROW_WORDS);
      if (!span.reversed) block.copyRows(begin, taken, rows, at);
      else {
        for (let i = 0; i < taken; i += 1)
          block.copyRow(end - 1 - i, rows, at + i * TRANSFER_ROW_WORDS);
      }
      at += taken * TRANSFER_ROW_WORDS;
    }
    return rows;
  }

  /** Yields each stored block that has a row after `timestamp`, with its key, raw and decoded. */
  *valuesAfter(timestamp: bigint): Generator<[key: bigint, value: Buffer, block: RowBlock]> {
    for (const stored of this.#table.each<Stored>({ after: [timestamp] })) {
      yield [...stored, this.#unpack(stored)];
    }
  }

  /**
   * Returns the number of transfer rows after `timestamp`, by scanning their blocks. It is
   * unverified, so use it only to report progress.
   */
  countAfter(timestamp: bigint): number {
    const count = () => this.#file.database.prepare(COUNT_AFTER).pluck().get(timestamp) as number;
    const earlier = this.#reaching(timestamp + 1n)?.countBefore(timestamp + 1n) ?? 0;
    return this.#file.reading(TABLE, count) - earlier;
  }

  /** Returns the first block whose last row is at or after `timestamp`, or null. */
  #reaching(timestamp: bigint): RowBlock | null {
    const last = this.#last;
    if (last !== null && timestamp >= last.from && timestamp <= last.key) return last.block;
    if (timestamp > TIMESTAMP_MAX) return null;
    const stored = this.#file.reading(TABLE, () => this.#firstFrom(timestamp));
    if (stored === undefined) return null;
    const block = this.#unpack(stored);
    const first = block.timestampOf(0);
    this.#last = { from: timestamp < first ? timestamp : first, key: stored[0], block };
    return block;
  }

  #partsOf(span: RowSpan): BlockRange[] {
    const { from, to, limit, reversed } = span;
    const parts: BlockRange[] = [];
    if (from > TIMESTAMP_MAX || from > to || limit <= 0) return parts;
    let count = 0;
    for (const stored of this.#values(span)) {
      const [key] = stored;
      const block = this.#unpack(stored);
      const begin = count > 0 && !reversed ? 0 : block.countBefore(from);
      const end = key <= to ? block.count : block.countBefore(to + 1n);
      parts.push({ block, begin, end });
      count += end - begin;
      if (count >= limit || (key >= to && !reversed)) break;
    }
    return parts;
  }

  #values({ from, to, reversed }: RowSpan): Iterable<Stored> {
    if (!reversed) return this.#table.each({ start: [from] });
    // A block whose key is beyond `to` may still contain rows in the range.
    const start = to < TIMESTAMP_MAX ? this.#firstFrom(to) : undefined;
    return this.#table.each({ start, end: [from], reversed });
  }

  #firstFrom(timestamp: bigint): Stored | undefined {
    return this.#table.rows<Stored>({ start: [timestamp], limit: 1 })[0];
  }

  #unpack([key, value]: Stored): RowBlock {
    const block = unpackStored(key, value);
    if (block !== null) return block;
    const what = value.length > WHOLE_ROW_BYTES ? 'the block up to row' : 'row';
    throw this.#file.corrupt(TABLE, `${what} ${key} fails its CRC-32`);
  }
}
