import { realpathSync } from 'node:fs';
import type { StoredBase } from '../../../ledger/audit/base.ts';
import { mergeRecords } from '../../../ledger/audit/merge.ts';
import type { AuditBatch, AuditCursor, AuditSource } from '../../../ledger/audit/source.ts';
import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { concat } from '../../../ledger/words.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { EvenkeelError } from '../../core/error.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { closedOnError } from '../file/closing.ts';
import { idWords } from '../file/columns.ts';
import { openToRead } from '../file/connection.ts';
import { requestedBetween } from '../file/requested-rows.ts';
import { readMeta } from '../file/schema.ts';
import { readEvents } from './events.ts';
import { findHandle } from './image-reader.ts';
import { NoteReader } from './note-reader.ts';
import { StoredRows } from './stored-rows.ts';

/**
 * Page cache size for the audit log's connection. It reads each row once and in order, so more
 * would not help.
 */
const CACHE_KIB = 512;

/**
 * Number of non-transfer audit events to read at first for a batch of audit records. They are rare
 * among transfers, so more are read only if these don't span the batch.
 */
const FIRST_EVENTS = 16;

/**
 * Reads the audit log's records from a unit's SQLite file, in any thread, while the file is being
 * written. It throws for a corrupt row, and throws `archived` for a cursor among records that
 * archiving has deleted. Close it before the writer, because the WAL is removed only if a writer
 * closes last.
 */
export class AuditReader implements AuditSource {
  readonly #path: string;
  readonly #connect: typeof openToRead;
  #open: OpenFile | null = null;

  constructor(path: string, connect = openToRead) {
    this.#path = path;
    this.#connect = connect;
  }

  read(after: AuditCursor, limit: number): AuditBatch {
    return this.#current().read(after, limit);
  }

  /**
   * Returns the unit's number of transfer rows, archived ones included. It is unverified, so use it
   * only to report progress.
   */
  transfers(): number {
    return (this.#open ?? this.#current()).transfers();
  }

  /**
   * Returns the number of stored transfers booked after the timestamp `row`. The count is not
   * verified by checksums.
   */
  transfersAfter(row: bigint): number {
    if (row === 0n) return this.transfers();
    return this.#current().rows.countAfter(row);
  }

  /**
   * Reader of transfers' remittance information (notes) in the current SQLite file. Don't keep it,
   * because a snapshot may replace the file.
   */
  get notes(): NoteReader {
    return this.#current().notes;
  }

  /**
   * Returns the summary that replaces archived rows (base), with the point up to which they are
   * archived (horizon), or null if nothing is archived. Don't keep it, because it may be replaced.
   */
  base(): (StoredBase & { readonly horizon: Horizon }) | null {
    const { archive } = this.#current();
    const { base } = archive;
    return base && { ...archive.stored(base), horizon: base.horizon };
  }

  /**
   * Returns the handle (index within the unit) of an account, or null if the unit has no such
   * account.
   */
  handleOf(account: bigint): number | null {
    const id = Buffer.from(account.toString(16).padStart(32, '0'), 'hex');
    return findHandle(this.#current().file, idWords(id));
  }

  /**
   * Reader of the archiving state: up to when transfers are archived, and the summary that replaces
   * them. Don't keep it, because a snapshot may replace the file.
   */
  get archive(): BaseReader {
    return this.#current().archive;
  }

  #current(): OpenFile {
    // A snapshot may have replaced the file with a new generation, which has the same rows and
    // more.
    const path = realpathSync.native(this.#path);
    if (this.#open?.path === path) return this.#open;
    this.close();
    this.#open = new OpenFile(path, this.#connect);
    return this.#open;
  }

  close(): void {
    this.#open?.file.database.close();
    this.#open = null;
  }
}

class OpenFile {
  readonly path: string;
  readonly file: CheckedFile;
  readonly rows: StoredRows;
  readonly notes: NoteReader;
  readonly archive: BaseReader;

  constructor(path: string, open: typeof openToRead) {
    this.path = path;
    this.file = new CheckedFile(path, { open });
    const { database } = this.file;
    database.pragma(`cache_size = -${CACHE_KIB}`);
    closedOnError(database, () => readMeta(database));
    this.rows = new StoredRows(this.file);
    this.notes = new NoteReader(this.file);
    this.archive = new BaseReader(database);
  }

  read(after: AuditCursor, limit: number): AuditBatch {
    return tablesOf(this.file.database).atomically(() => this.#read(after, limit));
  }

  transfers(): number {
    return prepared(this.file.database, 'SELECT transfer_count FROM meta').pluck().get() as number;
  }

  #read(after: AuditCursor, limit: number): AuditBatch {
    const { base } = this.archive;
    if (base !== null && after.event < base.eventCount) {
      const time = new Date(Number(base.horizon.time / NS_PER_MS)).toISOString();
      throw new EvenkeelError('archived', `archived: the records up to ${time} are in the backup`);
    }
    // A balance snapshot (seal) ends its batch, so read transfers only as far as the events read so
    // far show that none comes first.
    let events: Uint32Array = new Uint32Array(0);
    const chunks: Uint32Array[] = [];
    let [last, rowCount] = [after.row, 0];
    for (let count = Math.min(limit, FIRST_EVENTS); ; count *= 4) {
      const more = readEvents(this.file, after.event + events.length / EVENT_ROW_WORDS, count);
      events = concat([events, more]);
      const whole = wholeEvents(events);
      const isAll = more.length < count * EVENT_ROW_WORDS;
      const to = isAll && !whole.isSealed ? TIMESTAMP_MAX : whole.lastRow;
      const chunk = this.rows.within({ from: last + 1n, to, limit: limit - rowCount });
      if (chunk.length > 0) {
        chunks.push(chunk);
        last = timeOf(chunk, chunk.length - TRANSFER_ROW_WORDS);
        rowCount += chunk.length / TRANSFER_ROW_WORDS;
      }
      if (!isAll && !whole.isSealed && rowCount + whole.count < limit) continue;
      const rows = chunks.length === 1 ? chunks[0]! : concat(chunks);
      const requested = rowCount === 0 ? rows : requestedBetween(this.file, after.row, last);
      return mergeRecords(after, { rows, requested, events: whole.rows }, limit);
    }
  }
}

interface WholeEvents {
  readonly rows: Uint32Array;
  readonly count: number;
  /**
   * Booking time of the transfer that precedes the last of these audit events, or 0 if there is no
   * event.
   */
  readonly lastRow: bigint;
  readonly isSealed: boolean;
}

/**
 * Returns the leading audit events that are complete in `rows` (an event may span several rows). It
 * stops after the first balance snapshot (seal), because that ends a batch of audit records.
 */
function wholeEvents(rows: Uint32Array): WholeEvents {
  let [end, count, isSealed] = [0, 0, false];
  for (let at = 0; at < rows.length && !isSealed; at += EVENT_ROW_WORDS) {
    if (rows[at + EventRowWord.chunk] !== rows[at + EventRowWord.chunks]! - 1) continue;
    isSealed = rows[end + EventRowWord.kind] === RECORD_KIND.seal;
    end = at + EVENT_ROW_WORDS;
    count += 1;
  }
  const lastRow = end === 0 ? 0n : u64At(rows, end - EVENT_ROW_WORDS + EventRowWord.rowTimestamp);
  return { rows: rows.subarray(0, end), count, lastRow, isSealed };
}

function timeOf(rows: Uint32Array, at: number): bigint {
  return u64At(rows, at + TransferRowWord.rowTimestamp);
}
