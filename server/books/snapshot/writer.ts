import type { Database } from 'better-sqlite3';
import { BLOCKING } from '../../../ledger/block.ts';
import { invariant } from '../../../ledger/invariant.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../../ledger/layout.ts';
import { decodeBaseParts } from '../../core/books/base.ts';
import { erasuresIn, hasUserErasure } from '../../core/books/notes.ts';
import { type BooksChunk, type BooksState, SnapshotTable } from '../../core/books/snapshot.ts';
import { SnapshotTotals, snapshotDiffers } from '../../core/books/snapshot-totals.ts';
import { concat } from '../../core/words.ts';
import { syncPath } from '../../system/files/sync-path.ts';
import {
  BaseReader,
  indexKeptRows,
  putBase,
  putHorizon,
  putParts,
  putPruned,
} from '../file/base.ts';
import { indexBlockingRows } from '../file/blocking-rows.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { addNumbers, openToBuild } from '../file/connection.ts';
import { insertRequested } from '../file/requested-rows.ts';
import {
  assertIdentity,
  createSchema,
  FORMAT_VERSION,
  hasSchema,
  readMeta,
  writeMeta,
} from '../file/schema.ts';
import { unpackStored } from '../file/stored-row.ts';
import { appendCrc } from '../file/with-crc.ts';
import { NoteWriter, putErasedIndex } from '../notes/writer.ts';
import { countAccounts, readLastRowTimestamp } from '../read/image-reader.ts';
import { WRITE_SIZES, type WriteSizes } from '../runs/sizes.ts';
import { BulkTables, insertSeals } from '../write/bulk.ts';
import { BulkCrossings } from '../write/bulk-crossings.ts';
import { BulkIndexes } from '../write/bulk-indexes.ts';
import { BulkPending } from '../write/bulk-pending.ts';
import { appendTransfers, insertBlock } from '../write/bulk-transfers.ts';
import type { SnapshotTask } from './messages.ts';
import { readState } from './reader.ts';
import { CopiedRuns } from './runs.ts';
import { valuesIn } from './stored-values.ts';

/** Number of pages per step when SQLite's backup API copies the replica's current file. */
const BACKUP_PAGES = 8_192;

/** Tables with mutable rows. Only the final part of a snapshot carries them, in full. */
const MUTABLE = ['pending_row', 'opened', 'decision', 'channel', 'seal', 'transfer_id'] as const;

/**
 * Sentinel in run_list.transfer_count for a file that has not yet received its LSM runs. Readers
 * reject it, so the file can't be used by mistake.
 */
const LACKS_RUNS = -1;

/**
 * Writes a received snapshot into a new SQLite file for the unit. The snapshot comes in parts, and
 * `keep` commits each. If the transfer breaks off, the file reverts to the last commit, and the
 * next writer resumes there.
 */
export class SnapshotWriter {
  readonly #file: string;
  readonly #clusterId: string;
  readonly #database: Database;
  readonly #sizes: WriteSizes;
  readonly #totals: SnapshotTotals;
  readonly #bulk: BulkTables;
  readonly #crossings: BulkCrossings;
  readonly #pending: BulkPending;
  readonly #notes: NoteWriter;
  /**
   * Writer of the LSM indexes. Null while the file waits for the sender's ready-made sorted runs
   * instead of indexing the rows itself.
   */
  #indexes: BulkIndexes | null;
  #runs: CopiedRuns | null = null;
  /**
   * Whether the sender has announced, for the current part of the snapshot, that its rows need no
   * indexing because it will send its LSM runs.
   */
  #isWithoutRuns = false;
  #transfers: Uint32Array[] = [];
  #transferRows = 0;
  /**
   * The last chunk of audit events received. It is kept because the next chunks have the remittance
   * notes that these events record.
   */
  #events: Uint32Array = new Uint32Array(0);
  #has: BooksState;
  #hasErased = false;

  static async begin(task: SnapshotTask & { kind: 'build' }): Promise<SnapshotWriter> {
    const { file, unit, clusterId, own } = task;
    let database = openToBuild(file);
    if (!hasSchema(database)) {
      if (own === null) createSchema(database, unit, clusterId);
      else {
        database.close();
        await backUp(own, file);
        database = openToBuild(file);
      }
    }
    return new SnapshotWriter(file, unit, clusterId, database);
  }

  constructor(
    file: string,
    unit: number,
    clusterId: string,
    database: Database,
    sizes: WriteSizes = WRITE_SIZES,
  ) {
    this.#sizes = sizes;
    this.#file = file;
    this.#clusterId = clusterId;
    this.#database = database;
    assertIdentity(readMeta(database), file, unit, clusterId);
    this.#has = readState({ database, reading: (_table, read) => read() });
    this.#totals = new SnapshotTotals(this.#has);
    addNumbers(database);
    this.#bulk = new BulkTables(database);
    this.#crossings = new BulkCrossings(database);
    this.#pending = new BulkPending(database);
    this.#notes = new NoteWriter(database);
    const listed = Number(tableOf(database, 'run_list').only()[1]);
    this.#indexes = listed === LACKS_RUNS ? null : new BulkIndexes(database, sizes);
    database.exec('BEGIN');
    this.#clearMutable();
    this.keep(this.#has);
  }

  /**
   * How far the file has durably stored the snapshot's append-only rows. An interrupted snapshot
   * resumes from here.
   */
  get has(): BooksState {
    return this.#has;
  }

  /**
   * Commits all rows received so far, at the end of one resumable part of the snapshot, and returns
   * the state now stored. `state` is the sender's state for this part, and must include those rows.
   */
  keep(state: BooksState): BooksState {
    this.#insertTransfers();
    this.#takeRuns(state);
    this.#isWithoutRuns = false;
    this.#has = {
      ...state,
      ...this.#totals.rows,
      lacksRuns: this.#indexes === null || undefined,
      burntCount: 0,
      burntSum: 0,
      decisionCount: 0,
      baseEpoch: new BaseReader(this.#database).base?.horizon.epoch,
    };
    const { transferCount, eventCount } = this.#has;
    const isWithin = transferCount <= state.transferCount && eventCount <= state.eventCount;
    invariant(isWithin, 'a snapshot has more rows than its source');
    this.#writeMeta(this.#has);
    this.#database.exec('COMMIT');
    this.#database.exec('BEGIN');
    return this.#has;
  }

  add(chunk: BooksChunk): void {
    tablesOf(this.#database).atomically(() => this.#add(chunk));
  }

  #add(chunk: BooksChunk): void {
    this.#totals.add(chunk);
    const { table, rows } = chunk;
    if (table === SnapshotTable.withoutRuns) this.#beginWithoutRuns();
    else if (!this.#isWithoutRuns) this.#assertIndexed();
    switch (table) {
      case SnapshotTable.withoutRuns:
        break;
      case SnapshotTable.transferBlocks:
        this.#addBlocks(rows);
        break;
      case SnapshotTable.runList:
        this.#runs = new CopiedRuns(this.#database, rows);
        break;
      case SnapshotTable.runSegments:
        this.#runs!.addSegments(rows);
        break;
      case SnapshotTable.runBlocks:
        this.#runs!.addBlocks(rows);
        break;
      case SnapshotTable.accounts:
        this.#bulk.putAccounts(rows);
        break;
      case SnapshotTable.transfers:
        this.#transfers.push(rows);
        this.#transferRows += rows.length / TRANSFER_ROW_WORDS;
        if (this.#transferRows >= this.#sizes.snapshotRows) this.#insertTransfers();
        break;
      case SnapshotTable.pendings:
        this.#pending.insertPendings(rows);
        break;
      case SnapshotTable.requested:
        insertRequested(this.#database, rows);
        break;
      case SnapshotTable.history:
        this.#indexes!.insertHistory(rows);
        break;
      case SnapshotTable.failedIds:
        this.#indexes!.insertFailedId(rows);
        break;
      case SnapshotTable.opened:
        this.#crossings.opened.insert(rows);
        break;
      case SnapshotTable.decisions:
        this.#crossings.decisions.insert(rows);
        break;
      case SnapshotTable.channels:
        this.#insertChannels(rows);
        break;
      case SnapshotTable.seals:
        insertSeals(this.#database, rows);
        break;
      case SnapshotTable.events:
        this.#bulk.insertEvents(rows);
        this.#events = rows;
        this.#notes.put(erasuresIn(rows), rows);
        this.#hasErased ||= hasUserErasure(rows);
        break;
      case SnapshotTable.notes:
        this.#notes.put(rows, this.#events);
        break;
      default:
        this.#addToBase(chunk);
    }
  }

  #beginWithoutRuns(): void {
    const { transferCount, lacksRuns } = this.#has;
    invariant(
      transferCount === 0 || lacksRuns === true,
      'snapshot runs are sent to books with runs',
    );
    this.#indexes = null;
    this.#isWithoutRuns = true;
  }

  #assertIndexed(): void {
    if (this.#indexes === null) throw snapshotDiffers('the source does not send its sorted runs');
  }

  #addBlocks(chunk: Uint32Array): void {
    for (const [key, stored] of valuesIn(chunk)) {
      const block = unpackStored(key, stored);
      if (block === null) throw snapshotDiffers(`the block up to row ${key} fails its CRC-32`);
      if (this.#indexes !== null) {
        this.add({ table: SnapshotTable.transfers, rows: block.rows });
        continue;
      }
      this.#insertTransfers();
      this.#totals.addBlock(block.count, block.crcSum, block.timestampOf(0), key);
      insertBlock(this.#database, key, stored);
      if (block.hasBits(TransferWord.codeAndFlags, BLOCKING << 16))
        indexBlockingRows(this.#database, block.rows);
    }
  }

  /**
   * Verifies and adopts the sender's LSM runs, if they have just arrived. They come after all
   * append-only rows of `state`, so the checksums of those rows must now equal the sender's.
   */
  #takeRuns(state: BooksState): void {
    if (this.#runs === null) return;
    this.#totals.addToSum(this.#runs.finish(new BaseReader(this.#database).row));
    this.#totals.finishRows(state);
    this.#runs.save(readMeta(this.#database).transferCount);
    this.#runs = null;
    this.#indexes = new BulkIndexes(this.#database, this.#sizes);
  }

  /**
   * Stores a chunk of the sender's summary of its archived rows (base), or of the old rows that are
   * exempt from deletion. A receiver that already has those old rows only indexes them.
   */
  #addToBase({ table, rows }: BooksChunk): void {
    const database = this.#database;
    const { base } = this.#totals;
    invariant(base !== null, 'chunks of a base arrived before the base');
    // The sum of the rows needs the history before the new base, which the runs still to come don't
    // have.
    if (this.#indexes === null && !base.isStart)
      throw snapshotDiffers('more rows were archived meanwhile');
    if (table === SnapshotTable.base) putBase(database, base);
    if (table === SnapshotTable.baseParts) putParts(database, decodeBaseParts(rows));
    if (table === SnapshotTable.keptTransfers) indexKeptRows(database, rows, base.horizon);
    if (!base.isStart) return;
    if (table === SnapshotTable.keptTransfers) {
      appendTransfers(this.#database, rows);
      if (this.#indexes === null) indexBlockingRows(database, rows);
      else this.#indexes.insertKept(rows, base.horizon);
    }
    if (table === SnapshotTable.keptRequested) insertRequested(this.#database, rows);
    if (table === SnapshotTable.keptIds) this.#indexes?.insertKeptIds(rows);
    if (table === SnapshotTable.keptNotes) this.#notes.put(rows, null);
  }

  finish(state: BooksState): void {
    this.#assertIndexed();
    this.#insertTransfers();
    this.#totals.finish(state);
    this.#writeMeta(state);
    const isDense = tableOf(this.#database, 'account_row').count === countAccounts(this.#database);
    invariant(isDense, 'a snapshot has a gap in its accounts');
    this.#dropLiftedBlocks();
    this.#database.exec('COMMIT');
    this.#database.pragma('journal_mode = WAL');
    this.#database.close();
    syncPath(this.#file);
  }

  /**
   * Removes lifted account freezes that are old enough to be archived from the index of freezes.
   * The sender may have deleted their pending state, while this replica still has their transfers.
   */
  #dropLiftedBlocks(): void {
    const blocking = tableOf(this.#database, 'blocking_row');
    for (const key of blocking.rows({ end: [new BaseReader(this.#database).row] }))
      if (!tableOf(this.#database, 'pending_row').get(...key)) blocking.delete(key);
  }

  /** Closes the file. SQLite rolls back the uncommitted part of the snapshot. */
  close(): void {
    this.#database.close();
  }

  #writeMeta(state: BooksState): void {
    const { lastRowTimestamp, baseEpoch: _, lacksRuns, horizon, slots, ...meta } = state;
    const written = readLastRowTimestamp({
      database: this.#database,
      reading: (_, read) => read(),
    });
    invariant(written === lastRowTimestamp, 'snapshot rows were counted but not written');
    const list = tableOf(this.#database, 'run_list');
    if (lacksRuns) list.put(...list.only().with(1, LACKS_RUNS));
    else this.#indexes!.save(state.transferCount);
    if (horizon !== undefined) {
      putHorizon(this.#database, horizon);
      // Prune again, because the source may have deleted less than this replica.
      putPruned(this.#database, 0);
    }
    if (this.#hasErased) putErasedIndex(this.#database, state.index);
    writeMeta(this.#database, {
      ...meta,
      clusterId: this.#clusterId,
      formatVersion: FORMAT_VERSION,
      epoch: Number(tableOf(this.#database, 'seal').last()?.[0] ?? 0),
      slots: slots && new Uint8Array(slots.buffer, slots.byteOffset, slots.byteLength),
    });
  }

  /**
   * Empties the tables with mutable rows, which the snapshot replaces in full. The accounts stay,
   * because each is overwritten. The log of their balances (account_block) is emptied, because it
   * would override the new rows.
   */
  #clearMutable(): void {
    const database = this.#database;
    for (const table of [...MUTABLE, 'account_block'] as const) tableOf(database, table).clear();
  }

  #insertTransfers(): void {
    if (this.#transferRows === 0) return;
    const rows = concat(this.#transfers);
    this.#transfers = [];
    this.#transferRows = 0;
    tablesOf(this.#database).atomically(() => {
      appendTransfers(this.#database, rows);
      if (this.#indexes === null) indexBlockingRows(this.#database, rows);
      else this.#indexes.insertTransfers(rows);
    });
  }

  #insertChannels(rows: Uint32Array): void {
    for (let at = 0; at < rows.length; at += CHANNEL_ROW_WORDS) {
      const row = appendCrc(rows.subarray(at, at + CHANNEL_ROW_WORDS), CHANNEL_ROW_WORDS);
      tableOf(this.#database, 'channel').insert(row[ChannelRowWord.otherUnit]!, row);
    }
  }
}

/** Copies a consistent state of the replica's current SQLite file `own` to `file`. */
async function backUp(own: string, file: string): Promise<void> {
  const source = new CheckedFile(own);
  try {
    // The open transaction keeps concurrent commits out of the copy.
    source.database.exec('BEGIN');
    // The first read starts it, and fails if the file's state is corrupt.
    readState(source);
    await source.database.backup(file, { progress: () => BACKUP_PAGES });
  } finally {
    source.database.close();
  }
}
