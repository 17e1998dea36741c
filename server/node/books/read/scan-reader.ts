import type { Statement } from 'better-sqlite3';
import { PendingState } from '../../../../ledger/layout.ts';
import type { ScanQuery } from '../../../core/books/books.ts';
import { assertScan, isInScan } from '../../../core/books/scan.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { RowReader } from './row-reader.ts';
import { TIMESTAMP_MAX } from './stored-rows.ts';

type Indexed = Exclude<ScanQuery['source']['kind'], 'all'>;

/** Each kind of scan that has an index finds the timestamps of its rows here, in order. */
const SOURCES: Record<Indexed, string> = {
  userData: 'user_data WHERE bits = :bits AND value = :value',
  pending: `pending_row INDEXED BY pending_unresolved WHERE state = ${PendingState.pending}`,
};
const TABLES: Record<Indexed, string> = { userData: 'user_data', pending: 'pending_row' };

/** Reads runs of a unit's rows, whichever accounts they belong to. */
export class ScanReader {
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  /** A statement is prepared when a kind and a direction are first asked for. */
  readonly #statements = new Map<string, Statement>();

  constructor(file: CheckedFile, rows: RowReader) {
    this.#file = file;
    this.#rows = rows;
  }

  scan(query: ScanQuery): Uint32Array[] {
    assertScan(query);
    const { source, fromTimestamp, toTimestamp, reversed, limit } = query;
    if (fromTimestamp > TIMESTAMP_MAX || limit <= 0) return [];
    if (source.kind === 'all') {
      return this.#rows.rowsWithin({ from: fromTimestamp, to: toTimestamp, limit, reversed });
    }
    const table = TABLES[source.kind];
    const bound = {
      from: fromTimestamp,
      to: toTimestamp < TIMESTAMP_MAX ? toTimestamp : TIMESTAMP_MAX,
      limit,
      ...(source.kind === 'userData' && {
        bits: source.bits,
        value: Buffer.from(source.value.toString(16).padStart(source.bits / 4, '0'), 'hex'),
      }),
    };
    const statement = this.#statement(source.kind, reversed);
    const all = this.#file.reading(table, () => statement.all(bound)) as bigint[];
    return all.map((timestamp) => {
      const row = this.#rows.transferAt(timestamp);
      if (isInScan(row, source)) return row;
      throw this.#file.damage(
        table,
        `an entry leads to row ${timestamp}, which is none of its own`,
      );
    });
  }

  #statement(kind: Indexed, reversed: boolean): Statement {
    const key = `${kind} ${reversed}`;
    const known = this.#statements.get(key);
    if (known !== undefined) return known;
    const order = reversed ? 'DESC' : 'ASC';
    const statement = this.#file.database
      .prepare(
        `SELECT timestamp FROM ${SOURCES[kind]}
         AND timestamp BETWEEN :from AND :to ORDER BY timestamp ${order} LIMIT :limit`,
      )
      .pluck()
      .safeIntegers();
    this.#statements.set(key, statement);
    return statement;
  }
}
