import { BasePartKind, PART_STATES } from '../../../ledger/audit/base.ts';
import { SEALED_ACCOUNT_WORDS, SealedAccountWord } from '../../../ledger/audit-layout.ts';
import { BALANCES_WORDS } from '../../../ledger/layout.ts';
import type { BooksImage } from '../../../ledger/write-batch.ts';
import type {
  AccountRowsQuery,
  HistoryBalances,
  LookUp,
  ScanQuery,
} from '../../core/books/books.ts';
import type { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { between } from '../file/checksums/table.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { idBlob } from '../file/columns.ts';
import { openToRead } from '../file/connection.ts';
import { type PageUsage, pagesOf } from '../file/pages.ts';
import { type BooksMeta, readMeta } from '../file/schema.ts';
import { HistoryReader } from './history-reader.ts';
import { IdReader } from './id-reader.ts';
import { readImage } from './image-reader.ts';
import { NoteReader } from './note-reader.ts';
import { RowReader } from './row-reader.ts';
import { ScanReader } from './scan-reader.ts';
import { walkTransfers } from './walk.ts';

/**
 * Reads one unit's SQLite file over its own read-only connection, and verifies everything that it
 * reads.
 */
export class BooksReader {
  readonly notes: NoteReader;
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  readonly #scans: ScanReader;
  readonly #history: HistoryReader;
  readonly #ids: IdReader;

  constructor(file: string, open = openToRead) {
    this.#file = new CheckedFile(file, { open });
    this.notes = new NoteReader(this.#file);
    this.#rows = new RowReader(this.#file);
    this.#scans = new ScanReader(this.#file, this.#rows);
    this.#history = new HistoryReader(this.#file, this.#rows.runs);
    this.#ids = new IdReader(this.#file, this.#rows.runs);
  }

  get file(): string {
    return this.#file.file;
  }

  get archive(): BaseReader {
    return this.#rows.archive;
  }

  index(): number {
    return this.#meta().index;
  }

  transferCount(): number {
    return this.#meta().transferCount;
  }

  #meta(): BooksMeta {
    return this.#file.reading('meta', () => readMeta(this.#file.database));
  }

  /**
   * Records that the file has committed up to this Raft log index. From now on, reading an older
   * state counts as corruption.
   */
  committed(index: number): void {
    tablesOf(this.#file.database).indexMin = index;
  }

  pages(): PageUsage {
    return pagesOf(this.#file.database);
  }

  image(): BooksImage {
    return readImage(this.#file, this.#rows, () => this.index());
  }

  lookUp(ids: Uint32Array): LookUp[] {
    return this.#rows.lookUp(ids);
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return tablesOf(this.#file.database).atomically(() => this.#rows.rowsAt(timestamps));
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#rows.requestedAt(timestamps);
  }

  scan(query: ScanQuery): Uint32Array[] {
    return this.#scans.scan(query);
  }

  accountTransfers(query: AccountRowsQuery): Uint32Array[] {
    return tablesOf(this.#file.database).atomically(() => this.#accountTransfers(query));
  }

  #accountTransfers(query: AccountRowsQuery): Uint32Array[] {
    const { accountId, fromTimestamp, toTimestamp, reversed, limit } = query;
    const base = this.archive.row;
    if (base === 0n || fromTimestamp > base) return walkTransfers(this, query);
    const linked = (limit: number): Uint32Array[] =>
      walkTransfers(this, { ...query, fromTimestamp: base + 1n, limit });
    const account = idBlob(accountId, 0);
    const last = toTimestamp < base ? toTimestamp : base;
    const range = between([account, fromTimestamp], [account, last], reversed);
    const kept = (limit: number): Uint32Array[] =>
      tableOf(this.#file.database, 'kept_row')
        .rows<[Buffer, bigint]>({ ...range, limit })
        .map(([, timestamp]) => this.transferAt(timestamp));
    const first = (reversed ? linked : kept)(limit);
    return first.concat((reversed ? kept : linked)(limit - first.length));
  }

  transferAt(timestamp: bigint): Uint32Array {
    return this.#rows.transferAt(timestamp);
  }

  historyTimestamp(accountId: Uint32Array, from: bigint, rows: number): bigint | null {
    return this.#history.timestampFrom(accountId, from, rows);
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    const entry = this.#history.balancesAt(handle, timestamp);
    const { base } = this.archive;
    if (base === null || (entry?.rowTimestamp ?? 0n) > base.horizon.row) return entry;
    const { epoch, row: rowTimestamp } = base.horizon;
    if (timestamp < rowTimestamp) throw new Error(`balances of ${timestamp} are behind the base`);
    if (handle >= base.accountCount)
      return { rowTimestamp, balances: new Uint32Array(BALANCES_WORDS) };
    const part = Math.floor(handle / PART_STATES);
    const states = this.archive.stored(base).read(BasePartKind.states, epoch, part);
    if (states === null) throw this.#file.corrupt('base_part', `account ${handle} is missing`);
    const at = (handle % PART_STATES) * SEALED_ACCOUNT_WORDS + SealedAccountWord.balances;
    return { rowTimestamp, balances: states.slice(at, at + BALANCES_WORDS) };
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    return this.#ids.after(id, limit);
  }

  close(): void {
    this.#file.database.close();
  }
}
