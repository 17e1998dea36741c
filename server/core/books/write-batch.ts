import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { BALANCE_ROW_WORDS, BalanceRowWord } from '../../../ledger/balance-row.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  CHANNEL_ROW_WORDS,
  DECISION_ROW_WORDS,
  EVENT_ROW_WORDS,
  EventRowWord,
  FAILED_ID_ROW_WORDS,
  HISTORY_ROW_WORDS,
  OPEN_ROW_WORDS,
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  SEAL_ROW_WORDS,
  SLOT_COUNT,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { NoteForm, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { isZeroU64 } from '../../../ledger/words.ts';
import { CLOSED_ROW_WORDS, type WriteBatch } from '../../../ledger/write-batch.ts';
import { safeIntegerAt } from '../words.ts';
import { sequenceOfNote } from './notes.ts';

/** High word of 2^63, the exclusive upper bound of timestamps and deadlines. */
const TIMESTAMP_HI_END = 0x8000_0000;

/**
 * Throws if the changes to be stored in one transaction are malformed. Every implementation of
 * `Books` calls this before it changes anything, and checks the batch's log index itself.
 */
export function assertWriteBatch(batch: WriteBatch, unit: number): void {
  check(
    batch,
    batch.unit === unit,
    `is for unit ${batch.unit}, these are the books of unit ${unit}`,
  );
  check(batch, batch.throughIndex > batch.afterIndex, 'does not advance');
  check(batch, /^[0-9a-f]{16}$/.test(batch.digest), `has the digest '${batch.digest}'`);
  check(batch, batch.slots === null || batch.slots.length === SLOT_COUNT, 'has a short slot table');
  for (const [name, words, rowWords] of tablesOf(batch)) {
    check(batch, words.length % rowWords === 0, `has a broken row in ${name}`);
  }
  assertAscending(batch, 'transfers', TRANSFER_ROW_WORDS, TransferRowWord.rowTimestamp);
  assertAscending(batch, 'requested amounts', REQUESTED_ROW_WORDS, RequestedRowWord.timestamp);
  assertPendings(batch);
  assertNotes(batch);
}

/**
 * Checks changes that are about to be written to SQLite. Accounts are numbered from 0 in order of
 * creation (handles). Throws unless the new accounts continue from `accountCount` without a gap,
 * and all balance updates are for existing accounts.
 */
export function assertDenseHandles(batch: WriteBatch, accountCount: number): void {
  const { accounts, balances } = batch;
  let next = accountCount;
  for (let at = AccountRowWord.handle; at < accounts.length; at += ACCOUNT_ROW_WORDS) {
    const handle = accounts[at]!;
    if (handle !== next) check(batch, false, `has account ${handle}, where ${next} is the next`);
    next += 1;
  }
  for (let at = BalanceRowWord.handle; at < balances.length; at += BALANCE_ROW_WORDS) {
    check(batch, balances[at]! < accountCount, 'has balances of an account that the books lack');
  }
}

/**
 * Throws unless the batch's events have the next consecutive sequence numbers (which count from 1).
 */
export function assertDenseEvents(batch: WriteBatch, eventCount: number): void {
  let next = eventCount;
  for (let at = EventRowWord.sequence; at < batch.events.length; at += EVENT_ROW_WORDS) {
    next += 1;
    const sequence = safeIntegerAt(batch.events, at);
    if (sequence !== next) check(batch, false, `has event ${sequence}, where ${next} is the next`);
  }
}

function assertAscending(
  batch: WriteBatch,
  name: 'transfers' | 'requested amounts',
  rowWords: number,
  word: number,
): void {
  const rows = name === 'transfers' ? batch.transfers : batch.requested;
  const outOfOrder = `has ${name} out of time order`;
  let lastLo = 0;
  let lastHi = 0;
  for (let at = word; at < rows.length; at += rowWords) {
    const lo = rows[at]!;
    const hi = rows[at + 1]!;
    check(batch, hi > lastHi || (hi === lastHi && lo > lastLo), outOfOrder);
    lastLo = lo;
    lastHi = hi;
  }
  check(batch, lastHi < TIMESTAMP_HI_END, 'has a timestamp past 2^63');
}

/**
 * Checks changes that are about to be written to SQLite. Throws unless their remittance information
 * (notes) and erasures of it are complete, in order, and match the events that are written with
 * them.
 */
function assertNotes(batch: WriteBatch): void {
  const { notes, events } = batch;
  const first = safeIntegerAt(events, EventRowWord.sequence);
  let owed = 0;
  for (let at = EventRowWord.kind; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at] === RECORD_KIND.note) owed += 1;
  }
  for (let at = 0, last = 0; at < notes.length; at = noteEnd(notes, at)) {
    check(batch, noteEnd(notes, at) <= notes.length, 'has a broken note');
    const sequence = sequenceOfNote(notes, at);
    const isErasure = notes[at + NoteWord.form] === NoteForm.erasure;
    const kind = events[(sequence - first) * EVENT_ROW_WORDS + EventRowWord.kind];
    const hasEvent = kind === (isErasure ? RECORD_KIND.erasure : RECORD_KIND.note);
    check(batch, hasEvent && sequence > last, 'has a note without its event');
    last = sequence;
    if (!isErasure) owed -= 1;
  }
  check(batch, owed === 0, 'has an event without its note');
}

/**
 * Throws unless each pending-transfer row is either still pending, or resolved with the timestamp
 * of the resolving row.
 */
function assertPendings(batch: WriteBatch): void {
  const rows = batch.pendings;
  for (let at = 0; at < rows.length; at += PENDING_ROW_WORDS) {
    const state = rows[at + PendingRowWord.state]!;
    check(
      batch,
      state >= PendingState.pending && state <= PendingState.expired,
      `has the pending state ${state}`,
    );
    const resolved = !isZeroU64(rows, at + PendingRowWord.resolved);
    check(
      batch,
      resolved === (state !== PendingState.pending),
      'has a pending transfer half resolved',
    );
    for (const word of [
      PendingRowWord.timestamp,
      PendingRowWord.deadline,
      PendingRowWord.resolved,
    ]) {
      check(batch, rows[at + word + 1]! < TIMESTAMP_HI_END, 'has a timestamp past 2^63');
    }
  }
}

function check(batch: WriteBatch, holds: boolean, text: string): void {
  if (!holds) {
    throw new Error(`the fold of entries ${batch.afterIndex + 1}..${batch.throughIndex} ${text}`);
  }
}

/** Returns the write batch's tables of fixed-size rows. */
function tablesOf(batch: WriteBatch): [name: string, words: Uint32Array, rowWords: number][] {
  return [
    ['accounts', batch.accounts, ACCOUNT_ROW_WORDS],
    ['balances', batch.balances, BALANCE_ROW_WORDS],
    ['transfers', batch.transfers, TRANSFER_ROW_WORDS],
    ['pendings', batch.pendings, PENDING_ROW_WORDS],
    ['requested', batch.requested, REQUESTED_ROW_WORDS],
    ['history', batch.history, HISTORY_ROW_WORDS],
    ['burnt', batch.failedIds, FAILED_ID_ROW_WORDS],
    ['opened', batch.opened, OPEN_ROW_WORDS],
    ['closed', batch.closed, CLOSED_ROW_WORDS],
    ['decisions', batch.decisions, DECISION_ROW_WORDS],
    ['channels', batch.channels, CHANNEL_ROW_WORDS],
    ['seals', batch.seals, SEAL_ROW_WORDS],
    ['events', batch.events, EVENT_ROW_WORDS],
  ];
}

/**
 * Returns the size in bytes of the changes for one SQLite transaction, which is used to limit the
 * backlog of unwritten changes.
 */
export function writeBackBytes(batch: WriteBatch): number {
  const inTables = tablesOf(batch).reduce((bytes, [, words]) => bytes + words.byteLength, 0);
  return inTables + batch.notes.byteLength + (batch.slots?.byteLength ?? 0);
}

export function wrongIndex(batch: WriteBatch, index: number): Error {
  return new Error(
    `the fold of entries ${batch.afterIndex + 1}..${batch.throughIndex} does not follow: ` +
      `the books of unit ${batch.unit} stand at ${index}`,
  );
}
