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
import { joinRows } from '../../../ledger/state/seals.ts';
import { EvenkeelError } from '../../core/error.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { idWords } from '../file/columns.ts';
import { openToRead } from '../file/connection.ts';
import { requestedBetween } from '../file/requested-rows.ts';
import { readMeta } from '../file/schema.ts';
import { readEvents } from './events.ts';
import { findHandle } from './image-reader.ts';
import { NoteReader } from './note-reader.ts';
import { StoredRows, TIMESTAMP_MAX } from './stored-rows.ts';

/** The audit log reads each row once and in order, so a larger cache would not help. */
const CACHE_KIB = 512;

/**
 * Events are few among transfers, so a read begins with this many and takes more only if they don't
 * reach far enough.
 */
const FIRST_EVENTS = 16;

/**
 * The reader may be in any thread, beside the thread that writes the file. It throws `BooksDamage`
 * for a damaged row, and `archived` for a cursor behind the base. Close it before the writer, for only the last writer to close a file removes
 * its WAL.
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
    return this.#inForce().read(after, limit);
  }

  /** The file holds this many rows of transfers. The count is unchecked, and only tells of progress. */
  transfers(): number {
    return (this.#open ?? this.#inForce()).transfers();
  }

  /** The file holds this many rows of transfers after this timestamp. */
  transfersAfter(row: bigint): number {
    if (row === 0n) return this.transfers();
    return this.#inForce().rows.countAfter(row);
  }

  /** The result reads the generation that is in force now, so don't keep it. */
  get notes(): NoteReader {
    return this.#inForce().notes;
  }

  /** Gives the base that is in force now, or null. Don't keep it. */
  base(): (StoredBase & { readonly horizon: Horizon }) | null {
    const { archive } = this.#inForce();
    const { base } = archive;
    return base && { ...archive.stored(base), horizon: base.horizon };
  }

  /** Gives the handle of an account, or null if the books lack it. */
  handleOf(account: bigint): number | null {
    const id = Buffer.from(account.toString(16).padStart(32, '0'), 'hex');
    return findHandle(this.#inForce().file, idWords(id));
  }

  /** The result reads the generation that is in force now, so don't keep it. */
  get archive(): BaseReader {
    return this.#inForce().archive;
  }

  #inForce(): OpenFile {
    // A copy from another replica may have replaced the file by another generation, which has the
    // same rows and more.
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
    try {
      readMeta(database);
    } catch (error) {
      database.close();
      throw error;
    }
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
      const time = new Date(Number(base.horizon.time / 1_000_000n)).toISOString();
      throw new EvenkeelError('archived', `archived: the records up to ${time} are in the backup`);
    }
    // A seal ends its batch, so rows are read only as far as the events have shown that there is none.
    let events: Uint32Array = new Uint32Array(0);
    const pieces: Uint32Array[] = [];
    let [last, rowCount] = [after.row, 0];
    for (let count = Math.min(limit, FIRST_EVENTS); ; count *= 4) {
      const more = readEvents(this.file, after.event + events.length / EVENT_ROW_WORDS, count);
      events = joinRows([events, more]);
      const whole = wholeEvents(events);
      const isAll = more.length < count * EVENT_ROW_WORDS;
      const to = isAll && !whole.isSealed ? TIMESTAMP_MAX : whole.lastRow;
      const piece = this.rows.within({ from: last + 1n, to, limit: limit - rowCount });
      if (piece.length > 0) {
        pieces.push(piece);
        last = timeOf(piece, piece.length - TRANSFER_ROW_WORDS);
        rowCount += piece.length / TRANSFER_ROW_WORDS;
      }
      if (!isAll && !whole.isSealed && rowCount + whole.count < limit) continue;
      const rows = pieces.length === 1 ? pieces[0]! : joinRows(pieces);
      const requested = rowCount === 0 ? rows : requestedBetween(this.file, after.row, last);
      return mergeRecords(after, { rows, requested, events: whole.rows }, limit);
    }
  }
}

interface WholeEvents {
  readonly rows: Uint32Array;
  readonly count: number;
  /** The last event comes after the transfer row with this timestamp. */
  readonly lastRow: bigint;
  readonly isSealed: boolean;
}

/** Gives the events of which all rows are here, up to the first seal. */
function wholeEvents(rows: Uint32Array): WholeEvents {
  let [end, count, isSealed] = [0, 0, false];
  for (let at = 0; at < rows.length && !isSealed; at += EVENT_ROW_WORDS) {
    if (rows[at + EventRowWord.part] !== rows[at + EventRowWord.parts]! - 1) continue;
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
