import { hash } from 'node:crypto';
import {
  AUDIT_RECORD_WORDS,
  AUDIT_VERSION,
  AuditRecordWord,
  BODY_WORDS,
  HASH_BYTES,
  RECORD_KIND,
  SealBodyWord,
  SlotsBodyWord,
} from '../audit-layout.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../layout.ts';
import { copy } from '../u128.ts';
import { copyRecord, readSafeU64, readU64 } from '../words.ts';
import type { AuditBatch, AuditCursor } from './source.ts';

/**
 * Rows read from the unit's database, to be merged into the audit log's next records. They must
 * cover at least as many records as are requested, or all records up to the next balance snapshot
 * (seal).
 */
export interface BookedAfter {
  /** Packed stored transfers, ascending by the time of booking in this unit. */
  readonly rows: Uint32Array;
  /**
   * Packed rows, ascending by timestamp, with the originally requested amounts of those transfers
   * in `rows` that booked a different amount.
   */
  readonly requested: Uint32Array;
  /**
   * Packed EVENT rows (changes other than transfers), ascending by sequence. An event may span
   * several rows, and the last event is complete.
   */
  readonly events: Uint32Array;
}

const HEAD_OF_TRANSFER = (RECORD_KIND.transfer << 8) | AUDIT_VERSION;
const W = AuditRecordWord;
const ROW_WORDS: typeof AUDIT_RECORD_WORDS = TRANSFER_ROW_WORDS;
const ZERO = new Uint32Array(4);

/**
 * Merges stored transfers and other events, such as new accounts, into the audit log's next
 * records: at most `limit`, ending at the first balance snapshot (seal). An event has the timestamp
 * of the last transfer before it, and follows that transfer. The records are written into `buffer`
 * if it is given, which must have space for `limit` of them.
 */
export function mergeRecords(
  after: AuditCursor,
  { rows, requested, events }: BookedAfter,
  limit: number,
  buffer?: Uint32Array,
): AuditBatch {
  const most = (rows.length + events.length) / AUDIT_RECORD_WORDS;
  const words = Math.min(limit, most) * AUDIT_RECORD_WORDS;
  const records = buffer?.subarray(0, words) ?? new Uint32Array(words);
  const contents: Uint32Array[] = [];
  let [row, event, req, to] = [0, 0, 0, 0];
  let isSealed = false;
  while (!isSealed && to < records.length && (row < rows.length || event < events.length)) {
    const end = endOfRun(
      rows,
      row,
      Math.min(rows.length, row + records.length - to),
      events,
      event,
    );
    if (end > row) {
      req = writeTransfers(rows.subarray(row, end), requested, req, records.subarray(to));
      to += end - row;
      row = end;
    } else {
      writeEvent(events, event, records, to, contents);
      isSealed = events[event + EventRowWord.kind] === RECORD_KIND.seal;
      event += events[event + EventRowWord.chunks]! * EVENT_ROW_WORDS;
      to += AUDIT_RECORD_WORDS;
    }
  }
  const cursor = {
    row:
      row === 0
        ? after.row
        : readU64(rows, row - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp),
    event: event === 0 ? after.event : readSafeU64(events, event - EVENT_ROW_WORDS),
  };
  return { records: to < records.length ? records.slice(0, to) : records, contents, cursor };
}

/**
 * Returns the end offset, at most `most`, of the run of stored transfers from offset `row` that
 * were booked before the event at offset `event`.
 */
function endOfRun(
  rows: Uint32Array,
  row: number,
  most: number,
  events: Uint32Array,
  event: number,
): number {
  if (event === events.length) return most;
  let end = row;
  while (end < most && isBefore(rows, end, events, event)) end += TRANSFER_ROW_WORDS;
  return end;
}

/** Whether the transfer row was booked before the event. */
function isBefore(rows: Uint32Array, row: number, events: Uint32Array, event: number): boolean {
  const r = row + TransferRowWord.rowTimestamp;
  const e = event + EventRowWord.rowTimestamp;
  return rows[r + 1]! < events[e + 1]! || (rows[r + 1] === events[e + 1] && rows[r]! <= events[e]!);
}

function isOfRow(requested: Uint32Array, req: number, rows: Uint32Array, row: number): boolean {
  const at = row + TransferRowWord.rowTimestamp;
  return requested[req] === rows[at] && requested[req + 1] === rows[at + 1];
}

/**
 * Converts the stored transfers in `rows` to audit records in `records`. If a transfer booked
 * another amount than the client requested, its record also gets the requested amount, read from
 * `requested` from offset `firstReq` on. Returns the offset at which to continue in `requested`.
 * Rows and records have the same size, so one bulk copy places all bodies.
 */
function writeTransfers(
  rows: Uint32Array,
  requested: Uint32Array,
  firstReq: number,
  records: Uint32Array,
): number {
  records.set(rows.subarray(0, -W.body), W.body);
  let req = firstReq;
  for (let at = 0; at < rows.length; at += ROW_WORDS) {
    records[at] = HEAD_OF_TRANSFER;
    records[at + W.rowKind] = rows[at + TransferRowWord.kind]!;
    records[at + W.time] = rows[at + TransferRowWord.rowTimestamp]!;
    records[at + W.time + 1] = rows[at + TransferRowWord.rowTimestamp + 1]!;
    if (req < requested.length && isOfRow(requested, req, rows, at)) {
      copy(requested, req + RequestedRowWord.amount, records, at + W.requested);
      req += REQUESTED_ROW_WORDS;
    } else copy(ZERO, 0, records, at + W.requested);
  }
  return req;
}

function writeEvent(
  events: Uint32Array,
  event: number,
  records: Uint32Array,
  to: number,
  contents: Uint32Array[],
): void {
  const kind = events[event + EventRowWord.kind]!;
  records[to] = (kind << 8) | AUDIT_VERSION;
  records[to + W.rowKind] = events[event + EventRowWord.rowKind]!;
  records[to + W.time] = events[event + EventRowWord.rowTimestamp]!;
  records[to + W.time + 1] = events[event + EventRowWord.rowTimestamp + 1]!;
  copyRecord(events, event + EventRowWord.body, records, to + W.body);
  copy(ZERO, 0, records, to + W.requested);
  if (kind === RECORD_KIND.slots) {
    const content = contentOf(events, event, SlotsBodyWord.contentBytes);
    records.set(sha256(content), to + W.body + SlotsBodyWord.contentHash);
    contents.push(content);
  } else if (kind === RECORD_KIND.seal) {
    const content = contentOf(events, event, SealBodyWord.contentBytes);
    records.set(sha256(content), to + W.body + SealBodyWord.contentHash);
    contents.push(content);
  }
}

function contentOf(events: Uint32Array, event: number, bytesWord: number): Uint32Array {
  const words = events[event + EventRowWord.body + bytesWord]! / WORD_BYTES;
  const content = new Uint32Array(words);
  for (let from = 0, at = event; from < words; from += BODY_WORDS) {
    at += EVENT_ROW_WORDS;
    const body = at + EventRowWord.body;
    content.set(events.subarray(body, body + Math.min(BODY_WORDS, words - from)), from);
  }
  return content;
}

function sha256(words: Uint32Array): Uint32Array {
  const digest = new Uint8Array(HASH_BYTES);
  digest.set(hash('sha256', words, 'buffer'));
  return new Uint32Array(digest.buffer);
}
