import type { Database } from 'better-sqlite3';
import { Horizon } from '../../../ledger/horizon.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  DECISION_ROW_WORDS,
  EVENT_ROW_WORDS,
  FAILED_ID_ROW_WORDS,
  REQUESTED_ROW_WORDS,
  SEAL_ROW_WORDS,
  SEALS_KEPT,
  SealRowWord,
  TRANSFER_ROW_WORDS,
} from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { decodeBase, decodeBaseParts } from '../../core/books/base.ts';
import { hasUserErasure } from '../../core/books/notes.ts';
import { type BooksChunk, SnapshotTable } from '../../core/books/snapshot.ts';
import { addSums, burntSum, historySum, requestedSum } from '../../core/books/sum.ts';
import {
  assertDenseEvents,
  assertDenseHandles,
  assertWriteBatch,
  wrongIndex,
} from '../../core/books/write-batch.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader, indexKeptRows, putBase, putHorizon, putParts } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { addNumbers, isLocked, limitWriterCache, openToWrite } from '../file/connection.ts';
import { insertRequested } from '../file/requested-rows.ts';
import { readMeta, writeMeta } from '../file/schema.ts';
import { WalUpkeep } from '../file/wal-upkeep.ts';
import { appendCrc } from '../file/with-crc.ts';
import { NoteWriter, putErasedIndex } from '../notes/writer.ts';
import { countAccounts } from '../read/image-reader.ts';
import { WRITE_SIZES, type WriteSizes } from '../runs/sizes.ts';
import { BalanceBlocks } from './balance-blocks.ts';
import { BulkTables, insertSeals } from './bulk.ts';
import { BulkCrossings } from './bulk-crossings.ts';
import { BulkIndexes } from './bulk-indexes.ts';
import { BulkPending } from './bulk-pending.ts';
import { appendTransfers } from './bulk-transfers.ts';
import { pruneSteps } from './prune.ts';

/**
 * Error for an SQLite file that another program has locked. Nothing was written, so the call can be
 * retried once the lock is gone.
 */
export class BooksLocked extends Error {
  override readonly name = 'BooksLocked';
}

/**
 * Writes one unit's SQLite file, in the storage thread: commits the state machine's changes,
 * deletes archived rows, and checkpoints the WAL.
 */
export class BooksWriter {
  /**
   * LSM runs numbered below this are pinned for a snapshot, and are not compacted. While it is
   * above 0, archiving deletes nothing.
   */
  runsPinnedBelow = 0;
  readonly #unit: number;
  readonly #sizes: WriteSizes;
  readonly #database: Database;
  readonly #wal: WalUpkeep;
  readonly #bulk: BulkTables;
  readonly #crossings: BulkCrossings;
  readonly #pending: BulkPending;
  readonly #notes: NoteWriter;
  #balances: BalanceBlocks | null = null;
  #pruning: { readonly file: CheckedFile; readonly steps: Generator<void> } | null = null;

  /** Opens the file for writing. Throws `BooksLocked` while another program has locked it. */
  constructor(file: string, unit: number, sizes: WriteSizes = WRITE_SIZES, open = openToWrite) {
    this.#unit = unit;
    this.#sizes = sizes;
    const database = unlessLocked(() => open(file));
    // Waiting for a lock here would stall all other units.
    database.pragma('busy_timeout = 0');
    try {
      addNumbers(database);
      this.#database = database;
      this.#wal = new WalUpkeep(database);
      this.#bulk = new BulkTables(database);
      this.#crossings = new BulkCrossings(database);
      this.#pending = new BulkPending(database);
      this.#notes = new NoteWriter(database);
    } catch (error) {
      database.close();
      throw error;
    }
  }

  /**
   * Writes a batch in one transaction, so nothing is written if it throws. The batch is not
   * changed, so it can be retried after `BooksLocked` or a full disk.
   */
  commit(batch: WriteBatch): void {
    assertWriteBatch(batch, this.#unit);
    this.#transaction(() => this.#write(batch));
    tablesOf(this.#database).indexMin = batch.throughIndex;
  }

  /**
   * Stores one chunk of the new summary that will replace archived rows (base), in its own
   * transaction.
   */
  addToBase({ table, rows }: BooksChunk): void {
    const database = this.#database;
    this.#endPruning();
    this.#transaction(() => {
      if (table === SnapshotTable.base) putBase(database, decodeBase(rows));
      else if (table === SnapshotTable.baseParts) putParts(database, decodeBaseParts(rows));
      // The stored horizon may be newer than this base's, but it keeps the same rows up to the
      // older horizon.
      else indexKeptRows(database, rows, new Horizon(new BaseReader(database).horizon!));
    });
  }

  /** Runs one step of deleting archived rows. Returns true once all are deleted. */
  prune(): boolean {
    if (this.runsPinnedBelow > 0) return false;
    const database = this.#database;
    if (this.#pruning === null) {
      const file = new CheckedFile(database.name);
      const base = new BaseReader(database).base!;
      this.#pruning = { file, steps: pruneSteps(database, file, base, this.#sizes) };
    }
    const { steps } = this.#pruning;
    this.#notes.forgetIndex();
    const isDone = this.#transaction(() => steps.next().done === true);
    if (isDone) this.#endPruning();
    return isDone;
  }

  /** Limits this writer's page cache to its share of the memory for `writers` open writers. */
  shareCache(writers: number): void {
    limitWriterCache(this.#database, writers);
  }

  /**
   * Checkpoints or syncs the WAL if it is due. Call it between commits, after replying to the last
   * one.
   */
  keepUpWal(): void {
    this.#wal.run();
  }

  /**
   * Checkpoints and truncates the WAL, so that no old version of a page remains, which might hold
   * erased personal data. Returns false if a reader or another program prevented that.
   */
  emptyWal(): boolean {
    return this.#wal.empty();
  }

  close(): void {
    this.#endPruning();
    this.#database.close();
  }

  #transaction<T>(work: () => T): T {
    unlessLocked(() => this.#database.exec('BEGIN IMMEDIATE'));
    try {
      const result = tablesOf(this.#database).atomically(work);
      this.#database.exec('COMMIT');
      return result;
    } catch (error) {
      this.#balances = null;
      this.#endPruning();
      if (this.#database.inTransaction) this.#database.exec('ROLLBACK');
      throw error;
    }
  }

  #endPruning(): void {
    this.#pruning?.file.database.close();
    this.#pruning = null;
  }

  #write(batch: WriteBatch): void {
    const meta = readMeta(this.#database);
    if (meta.index !== batch.afterIndex) throw wrongIndex(batch, meta.index);
    const stored = countAccounts(this.#database);
    assertDenseHandles(batch, stored);
    this.#balances ??= new BalanceBlocks(this.#database);
    this.#balances.put(batch.balances, stored);
    this.#bulk.putAccounts(batch.accounts.slice());
    const sum = appendTransfers(this.#database, batch.transfers);
    const transferCount = meta.transferCount + batch.transfers.length / TRANSFER_ROW_WORDS;
    const indexes = new BulkIndexes(this.#database, this.#sizes, this.runsPinnedBelow);
    indexes.insertTransfers(batch.transfers);
    indexes.insertFailedId(batch.failedIds);
    indexes.insertHistory(batch.history);
    indexes.save(transferCount);
    this.#pending.putPendings(batch.pendings);
    insertRequested(this.#database, batch.requested);
    const decisions = this.#writeCrossings(batch);
    const { seals, slots } = batch;
    if (seals.length > 0) this.#writeSeals(seals);
    assertDenseEvents(batch, meta.eventCount);
    const eventsSum = this.#bulk.insertEvents(batch.events);
    if (batch.notes.length > 0) {
      this.#notes.put(batch.notes, batch.events);
      if (hasUserErasure(batch.events)) putErasedIndex(this.#database, batch.throughIndex);
    }
    if (batch.horizon !== undefined) putHorizon(this.#database, batch.horizon);
    writeMeta(this.#database, {
      ...meta,
      index: batch.throughIndex,
      term: batch.throughTerm,
      lastTimestamp: batch.lastTimestamp,
      digest: batch.digest,
      ruleVersion: batch.ruleVersion,
      transferCount,
      requestedCount: meta.requestedCount + batch.requested.length / REQUESTED_ROW_WORDS,
      burntCount: meta.burntCount + batch.failedIds.length / FAILED_ID_ROW_WORDS,
      decisionCount: meta.decisionCount + decisions,
      eventCount: meta.eventCount + batch.events.length / EVENT_ROW_WORDS,
      keyGeneration: batch.keyGeneration,
      epoch: seals.at(SealRowWord.epoch - SEAL_ROW_WORDS) ?? meta.epoch,
      rowSum: addSums(
        meta.rowSum,
        sum,
        requestedSum(batch.requested),
        historySum(batch.history),
        eventsSum,
      ),
      burntSum: addSums(meta.burntSum, burntSum(batch.failedIds)),
      membership: batch.membership ?? meta.membership,
      slots: slots ? new Uint8Array(slots.buffer, slots.byteOffset, slots.byteLength) : meta.slots,
    });
  }

  #writeSeals(rows: Uint32Array): void {
    insertSeals(this.#database, rows);
    const seals = tableOf(this.#database, 'seal');
    const firstKept = seals
      .rows()
      .filter(([, part]) => part === 0n)
      .at(-SEALS_KEPT);
    if (firstKept) seals.delete([0, 0], [firstKept[0]!, -1]);
  }

  /**
   * Writes a batch's changes to the state of cross-unit transfers: those in flight, this unit's
   * commit decisions, and the sequence numbers per peer unit (channels). Returns the net change in
   * the number of stored decisions.
   */
  #writeCrossings({ opened, closed, decisions, channels }: WriteBatch): number {
    let added = decisions.length / DECISION_ROW_WORDS;
    this.#crossings.dropClosed(closed);
    this.#crossings.opened.insert(opened);
    this.#crossings.decisions.insert(decisions);
    for (let at = 0; at < channels.length; at += CHANNEL_ROW_WORDS) {
      const row = appendCrc(channels.subarray(at, at + CHANNEL_ROW_WORDS), CHANNEL_ROW_WORDS);
      const otherUnit = row[ChannelRowWord.otherUnit]!;
      tableOf(this.#database, 'channel').put(otherUnit, row);
      const forgotten = u64At(channels, at + ChannelRowWord.forgottenThrough);
      added -= this.#crossings.dropDecisions(otherUnit, forgotten);
    }
    return added;
  }
}

function unlessLocked<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!isLocked(error)) throw error;
    throw new BooksLocked((error as Error).message, { cause: error });
  }
}
