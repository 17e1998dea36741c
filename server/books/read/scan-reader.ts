import { TransferRowWord } from '../../../ledger/layout.ts';
import type { ScanQuery } from '../../core/books/books.ts';
import { assertScan, isInScan } from '../../core/books/scan.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { between } from '../file/checksums/table.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { timestampOf, USER_DATA } from '../runs/entries.ts';
import { runKey } from '../runs/reader.ts';
import type { RowReader } from './row-reader.ts';
import type { RowSpan } from './stored-rows.ts';

type Source = Exclude<ScanQuery['source'], { kind: 'all' }>;
type Indexed = Source['kind'];
type Range = Required<RowSpan>;

const TABLES: Record<Indexed, string> = { userData: 'user_data', pending: 'pending_row' };

/**
 * Scans a unit's transfer rows by time range, across all accounts: all rows, those with given user
 * data, or unresolved pending transfers.
 */
export class ScanReader {
  readonly #file: CheckedFile;
  readonly #rows: RowReader;

  constructor(file: CheckedFile, rows: RowReader) {
    this.#file = file;
    this.#rows = rows;
  }

  scan(query: ScanQuery): Uint32Array[] {
    assertScan(query);
    const { source, fromTimestamp, toTimestamp, reversed, limit } = query;
    if (fromTimestamp > TIMESTAMP_MAX || limit <= 0) return [];
    if (source.kind === 'all') {
      const span = { from: fromTimestamp, to: toTimestamp, limit, reversed };
      return tablesOf(this.#file.database).atomically(() => this.#rows.rowsWithin(span));
    }
    const to = toTimestamp < TIMESTAMP_MAX ? toTimestamp : TIMESTAMP_MAX;
    const range = { from: fromTimestamp, to, limit, reversed };
    const read = (): Uint32Array[] => {
      const rows: Uint32Array[] = [];
      for (let left: Range = range; ;) {
        const found =
          source.kind === 'userData' ? this.#withUserData(source, left) : this.#pending(left);
        rows.push(...this.#rowsAt(source, found));
        if (found.length < left.limit || rows.length === limit) return rows;
        // Archiving may have deleted the rows of millions of index entries. To bound the work,
        // return the next existing row of any kind, and continue after it.
        const [row] = this.#rows.rowsWithin(beyond(left, found.at(-1)!, 1));
        if (row === undefined || rows.push(row) === limit) return rows;
        left = beyond(left, u64At(row, TransferRowWord.rowTimestamp), limit - rows.length);
      }
    };
    return this.#file.reading(TABLES[source.kind], () => this.#rows.runs.reading(read));
  }

  #withUserData(source: Source & { kind: 'userData' }, range: Range): bigint[] {
    const { runs } = this.#rows;
    const { from, to, limit, reversed } = range;
    const index = USER_DATA[source.bits];
    const value: number[] = [];
    for (let shift = source.bits - 32; shift >= 0; shift -= 32) {
      value.push(Number(BigInt.asUintN(32, source.value >> BigInt(shift))));
    }
    return runs
      .find(index, { low: runKey(value, from), high: runKey(value, to), limit, reversed })
      .map((entry) => timestampOf(index, entry, 0));
  }

  #pending({ from, to, limit, reversed }: Range): bigint[] {
    return tableOf(this.#file.database, 'pending_unresolved')
      .rows<[bigint]>({ ...between([from], [to], reversed), limit })
      .map(([timestamp]) => timestamp);
  }

  #rowsAt(source: Source, timestamps: readonly bigint[]): Uint32Array[] {
    return timestamps.flatMap((timestamp) => {
      const row = this.#rows.unlessDeleted(timestamp);
      if (row === null) return [];
      if (isInScan(row, source)) return [row];
      throw this.#file.corrupt(
        TABLES[source.kind],
        `an entry leads to row ${timestamp}, which is none of its own`,
      );
    });
  }
}

function beyond(range: Range, timestamp: bigint, limit: number): Range {
  return {
    ...range,
    ...(range.reversed ? { to: timestamp - 1n } : { from: timestamp + 1n }),
    limit,
  };
}
