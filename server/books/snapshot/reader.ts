import { type BasePart, basePartsOf } from '../../../ledger/audit/base.ts';
import { invariant } from '../../../ledger/invariant.ts';
import {
  CHANNEL_ROW_WORDS,
  DECISION_ROW_WORDS,
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  OPEN_ROW_WORDS,
} from '../../../ledger/layout.ts';
import { concat, writeU64 } from '../../../ledger/words.ts';
import { type BooksBase, encodeBase } from '../../core/books/base.ts';
import { partChunks } from '../../core/books/new-base.ts';
import {
  type BooksChunk,
  type BooksState,
  chunkRowsMax,
  chunksOf,
  isPartNext,
  type SnapshotForm,
  type SnapshotOffer,
  SnapshotTable,
  takesRuns,
} from '../../core/books/snapshot.ts';
import { EvenkeelError } from '../../core/error.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { idWords } from '../file/columns.ts';
import { readMeta } from '../file/schema.ts';
import { type FailedIdColumns, failedIdCrc } from '../file/with-crc.ts';
import {
  readAccounts,
  readLastRowTimestamp,
  readSeals,
  readSmallTable,
} from '../read/image-reader.ts';
import { KeptReader } from '../read/kept-reader.ts';
import { PendingReader } from '../read/pending-reader.ts';
import { type RunList, readList } from '../runs/list.ts';
import { SnapshotRows } from './rows.ts';
import { runChunks } from './runs.ts';

/**
 * A snapshot is sent in resumable parts of limited size. This factor enlarges them if the receiver
 * needn't index the rows, because each row then takes a fraction of the time.
 */
const UNINDEXED_PART_TIMES = 4;

/**
 * Reads a snapshot from a unit's SQLite file while the file is being written. It yields either a
 * part (a batch of append-only rows, read in short transactions), or all that the receiver still
 * needs, in one read transaction.
 */
export class SnapshotReader {
  readonly offer: SnapshotOffer;
  readonly #file: CheckedFile;
  readonly #archive: BaseReader;
  readonly #base: BooksBase | null;
  readonly #isBaseNew: boolean;
  /**
   * Booking time after which transfers are sent: that of the receiver's last transfer or of the
   * last archived one, whichever is later.
   */
  readonly #after: bigint;
  /** Sequence number after which audit events are sent. */
  readonly #afterEvent: number;
  readonly #partRows: number;
  readonly #form: SnapshotForm;
  /**
   * The manifest of the LSM runs to send with this part of the snapshot. 'later' if a later part
   * will carry the runs, and null if the receiver builds its own indexes.
   */
  readonly #runs: RunList | 'later' | null = null;

  constructor(
    path: string,
    have: BooksState | null,
    partRows: number | null,
    form: SnapshotForm = 'rows',
  ) {
    const file = new CheckedFile(path);
    this.#file = file;
    this.#archive = new BaseReader(file.database);
    try {
      file.database.exec('BEGIN');
      const state = readState(file);
      this.#base = this.#archive.base;
      this.#isBaseNew = (state.baseEpoch ?? 0) > (have?.baseEpoch ?? 0);
      const [row, baseRow] = [have?.lastRowTimestamp ?? 0n, this.#archive.row];
      this.#after = row > baseRow ? row : baseRow;
      this.#afterEvent = Math.max(have?.eventCount ?? 0, this.#base?.eventCount ?? 0);
      this.#form = form;
      const withRuns = takesRuns(have, form) && state.transferCount > 0;
      const rowsMax = partRows && partRows * (withRuns ? UNINDEXED_PART_TIMES : 1);
      const isLarge = isPartNext(have, state, rowsMax);
      this.#partRows = isLarge ? rowsMax! : Number.POSITIVE_INFINITY;
      this.offer = { state, isPart: isLarge || withRuns };
      if (withRuns && isLarge) this.#runs = 'later';
      else if (withRuns) {
        this.#runs = file.reading('run_list', () => readList(file.database));
        this.offer = { ...this.offer, runsBelow: this.#runs.nextNumber };
      }
      if (this.offer.isPart) file.database.exec('COMMIT');
    } catch (error) {
      this.close();
      throw error;
    }
  }

  *chunks(): Generator<BooksChunk> {
    try {
      if (this.#runs !== null) yield { table: SnapshotTable.withoutRuns, rows: new Uint32Array(0) };
      if (this.#isBaseNew) yield* this.#baseChunks();
      yield* this.offer.isPart ? this.#part() : this.#whole();
    } catch (error) {
      // Rows that archiving has deleted meanwhile would look like corruption.
      this.#assertSameBase();
      throw error;
    }
    const isHeld = this.#file.database.inTransaction;
    invariant(
      isHeld !== this.offer.isPart,
      'a snapshot part is read in the wrong transaction mode',
    );
    this.#assertSameBase();
  }

  /**
   * Throws `copy_failed` if more rows were archived since this reader was opened. A snapshot part
   * is read in many transactions, so rows may have been deleted in between.
   */
  #assertSameBase(): void {
    if (this.#archive.base?.horizon.epoch === this.offer.state.baseEpoch) return;
    const text = 'more rows were archived meanwhile; the replica will ask again';
    throw new EvenkeelError('copy_failed', text);
  }

  close(): void {
    this.#file.database.close();
  }

  *#baseChunks(): Generator<BooksChunk> {
    const base = this.#base!;
    yield { table: SnapshotTable.base, rows: encodeBase(base) };
    yield* partChunks(basePartsOf(this.#archive.stored(base)).map((part): BasePart[] => [part]));
    yield* new KeptReader(this.#file, base).chunks();
  }

  /**
   * Yields the snapshot's next batch of append-only rows, none newer than the log index announced
   * to the receiver. Every replica at that index has the same rows.
   */
  *#part(): Generator<BooksChunk> {
    const { lastRowTimestamp, eventCount } = this.offer.state;
    const [after, events] = [this.#after, this.#afterEvent];
    const rows = new SnapshotRows(this.#file);
    const upTo = yield* this.#transfers(lastRowTimestamp);
    yield* rows.requested(after, upTo);
    if (this.#runs === null) yield* rows.history(after, upTo);
    const end = Math.min(events + this.#partRows, eventCount);
    yield* rows.events(events, end);
    if (this.#runs !== null && this.#runs !== 'later') yield* runChunks(this.#file, this.#runs);
  }

  #transfers(upTo: bigint): Generator<BooksChunk, bigint> {
    const rows = new SnapshotRows(this.#file);
    if (this.#form === 'rows') return rows.transfers(this.#after, upTo, this.#partRows);
    return rows.blocks(this.#after, upTo, this.#partRows);
  }

  *#whole(): Generator<BooksChunk> {
    const after = this.#after;
    const file = this.#file;
    const rows = new SnapshotRows(file);
    for (const accounts of readAccounts(file, () => {})) {
      yield* chunksOf(SnapshotTable.accounts, accounts);
    }
    yield* this.#transfers(TIMESTAMP_MAX);
    for (const pendings of new PendingReader(file).all(chunkRowsMax(SnapshotTable.pendings))) {
      yield { table: SnapshotTable.pendings, rows: pendings };
    }
    yield* rows.requested(after, TIMESTAMP_MAX);
    yield* rows.history(after, TIMESTAMP_MAX);
    yield* this.#failedIds();
    const small = [
      [SnapshotTable.opened, 'opened', OPEN_ROW_WORDS],
      [SnapshotTable.decisions, 'decision', DECISION_ROW_WORDS],
      [SnapshotTable.channels, 'channel', CHANNEL_ROW_WORDS],
    ] as const;
    for (const [table, name, words] of small) {
      yield* chunksOf(table, readSmallTable(file, name, words));
    }
    yield* chunksOf(SnapshotTable.seals, readSeals(file));
    yield* rows.events(this.#afterEvent, this.offer.state.eventCount);
  }

  *#failedIds(): Generator<BooksChunk> {
    const table = SnapshotTable.failedIds;
    const max = chunkRowsMax(table);
    let rows: Uint32Array[] = [];
    for (const columns of tableOf(this.#file.database, 'transfer_id').each<FailedIdColumns>()) {
      if (rows.push(this.#failedIdRow(columns)) < max) continue;
      yield { table, rows: concat(rows) };
      rows = [];
    }
    if (rows.length > 0) yield { table, rows: concat(rows) };
  }

  #failedIdRow([id, timestamp, crc]: FailedIdColumns): Uint32Array {
    const row = new Uint32Array(FAILED_ID_ROW_WORDS);
    row.set(idWords(id), FailedIdRowWord.id);
    writeU64(row, FailedIdRowWord.timestamp, timestamp);
    if (failedIdCrc(row, 0) === Number(crc)) return row;
    throw this.#file.corrupt('transfer_id', `the burnt id of ${timestamp} fails its CRC-32`);
  }
}

/**
 * Reads the summary of a unit's SQLite file that a snapshot's sender and receiver exchange: Raft
 * log position, row counts and checksums. As the first read of a transaction, it fixes the state
 * that all later reads see.
 */
export function readState(file: Pick<CheckedFile, 'database' | 'reading'>): BooksState {
  const meta = file.reading('meta', () => readMeta(file.database));
  const { membership, slots } = meta;
  const { horizon, base } = new BaseReader(file.database);
  return {
    unit: meta.unit,
    index: meta.index,
    term: meta.term,
    lastTimestamp: meta.lastTimestamp,
    digest: meta.digest,
    ruleVersion: meta.ruleVersion,
    lastRowTimestamp: readLastRowTimestamp(file),
    transferCount: meta.transferCount,
    requestedCount: meta.requestedCount,
    burntCount: meta.burntCount,
    decisionCount: meta.decisionCount,
    eventCount: meta.eventCount,
    keyGeneration: meta.keyGeneration,
    rowSum: meta.rowSum,
    burntSum: meta.burntSum,
    membership: membership && new Uint8Array(membership),
    slots: slots && new Uint16Array(new Uint8Array(slots).buffer),
    horizon,
    baseEpoch: base?.horizon.epoch,
  };
}
