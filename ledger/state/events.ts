// Records the state changes other than transfers, such as new accounts, as event rows for the audit
// log.

import {
  AuditRecordWord,
  BODY_WORDS,
  RECORD_KIND,
  SealBodyWord,
  SlotsBodyWord,
} from '../audit-layout.ts';
import type { AccountHandle } from '../handle.ts';
import {
  DecisionRowWord,
  EVENT_ROW_WORDS,
  EventRowWord,
  FailedIdRowWord,
  KEYS_WORDS,
  SealWord,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../layout.ts';
import { CREATED, InternalStatus } from '../status.ts';
import { copy, equal, subtract } from '../u128.ts';
import { copyRecord, copyU64, writeSafeU64 } from '../words.ts';
import type { LedgerState } from './state.ts';

/**
 * Records the creation of an account for the audit log. Call it right after creating the account.
 */
export function recordAccount(state: LedgerState, handle: AccountHandle): void {
  const body = addEvent(state, RECORD_KIND.account);
  state.accounts.copyOut(handle, state.events.rows.words, body, false);
}

export function recordFailedId(state: LedgerState, words: Uint32Array, id: number): void {
  const body = addEvent(state, RECORD_KIND.burnt);
  const { words: rows } = state.events.rows;
  copy(words, id, rows, body + FailedIdRowWord.id);
  rows[body + FailedIdRowWord.timestamp] = state.time.lo;
  rows[body + FailedIdRowWord.timestamp + 1] = state.time.hi;
}

/**
 * Records for the audit log that this unit has just refused a cross-unit transfer from `homeUnit`.
 */
export function recordRefusal(
  state: LedgerState,
  homeUnit: number,
  sequence: number,
  kind: number,
  status: number,
): void {
  const body = addEvent(state, RECORD_KIND.refusal);
  const { words } = state.events.rows;
  words[body + DecisionRowWord.homeUnit] = homeUnit;
  words[body + DecisionRowWord.status] = status;
  writeSafeU64(words, body + DecisionRowWord.sequence, sequence);
  words[body + DecisionRowWord.timestamp] = state.time.lo;
  words[body + DecisionRowWord.timestamp + 1] = state.time.hi;
  words[body + DecisionRowWord.kind] = kind;
}

/**
 * Call after booking a post of the pending transfer at `p`. If it posted less than the pending
 * amount, records the released remainder for the audit log.
 */
export function recordRemainder(state: LedgerState, pending: Uint32Array, p: number): void {
  const { rows } = state.ids;
  const row = rows.wordsOf(rows.end - 1);
  const at = rows.offsetOf(rows.end - 1);
  if (equal(row, at + TransferWord.amount, pending, p + TransferWord.amount)) return;
  const body = addEvent(state, RECORD_KIND.remainder);
  const { words } = state.events.rows;
  copyRecord(row, at, words, body);
  copy(pending, p + TransferWord.amount, words, body + TransferWord.amount);
  subtract(words, body + TransferWord.amount, row, at + TransferWord.amount);
  words[body - EventRowWord.body + EventRowWord.rowKind] = row[at + TransferRowWord.kind]!;
}

export function recordSlots(state: LedgerState, content: Uint32Array): void {
  const body = addLongEvent(state, RECORD_KIND.slots, content);
  state.events.rows.words[body + SlotsBodyWord.contentBytes] = content.length * WORD_BYTES;
}

export function recordRules(state: LedgerState): void {
  const body = addEvent(state, RECORD_KIND.rules);
  state.events.rows.words[body] = state.ruleVersion;
}

export function recordSeal(state: LedgerState, seal: Uint32Array): void {
  const body = addLongEvent(state, RECORD_KIND.seal, seal);
  const { words } = state.events.rows;
  words[body + SealBodyWord.epoch] = seal[SealWord.epoch]!;
  words[body + SealBodyWord.after] = seal[SealWord.after]!;
  copyU64(seal, SealWord.timestamp, words, body + SealBodyWord.timestamp);
  words[body + SealBodyWord.accountCount] = state.accounts.count;
  words[body + SealBodyWord.contentBytes] = seal.length * WORD_BYTES;
}

/**
 * Applies the log command at `at` that rotates the audit log's signing key, and returns its status.
 * Only the key's next generation is accepted, because two leaders may propose the same one.
 */
export function rotateKey(state: LedgerState, words: Uint32Array, at: number): number {
  if (words[at] !== state.keyGeneration + 1) return InternalStatus.other_key_generation;
  state.keyGeneration += 1;
  const body = addEvent(state, RECORD_KIND.keys);
  for (let word = 0; word < KEYS_WORDS; word += 1) {
    state.events.rows.words[body + word] = words[at + word]!;
    state.digest.mix(words[at + word]!);
  }
  return CREATED;
}

/**
 * During a restore, recreates a state change other than a transfer from its audit log `record`.
 * `content` is the data that goes with a balance snapshot or a hash slot table, and otherwise null.
 */
export function restoreEvent(
  state: LedgerState,
  kind: number,
  record: Uint32Array,
  content: Uint32Array | null,
): void {
  if (kind === RECORD_KIND.seal) recordSeal(state, content!);
  else if (kind === RECORD_KIND.slots) recordSlots(state, content!);
  else {
    const body = addEvent(state, kind);
    const { words } = state.events.rows;
    copyRecord(record, AuditRecordWord.body, words, body);
    words[body - EventRowWord.body + EventRowWord.rowKind] = record[AuditRecordWord.rowKind]!;
  }
}

/**
 * Adds an event for the audit log whose `content` is too long for one row, and so follows in
 * further rows. Returns the offset of the first row's body, for the caller to fill in.
 */
function addLongEvent(state: LedgerState, kind: number, content: Uint32Array): number {
  const chunks = 1 + Math.ceil(content.length / BODY_WORDS);
  const first = addEvent(state, kind, chunks);
  for (let chunk = 1; chunk < chunks; chunk += 1) {
    const body = addEvent(state, kind, chunks, chunk);
    const from = (chunk - 1) * BODY_WORDS;
    state.events.rows.words.set(content.subarray(from, from + BODY_WORDS), body);
  }
  return first;
}

/**
 * Adds a row for the audit log about a state change other than a transfer. Returns the offset of
 * its body in `state.events.rows.words`, for the caller to fill in. The next row may replace that
 * array.
 */
export function addEvent(state: LedgerState, kind: number, chunks = 1, chunk = 0): number {
  const { events } = state;
  const at = events.rows.addRow(EVENT_ROW_WORDS);
  const { words } = events.rows;
  events.last += 1;
  writeSafeU64(words, at + EventRowWord.sequence, events.last);
  words[at + EventRowWord.rowTimestamp] = state.lastRowLo;
  words[at + EventRowWord.rowTimestamp + 1] = state.lastRowHi;
  words[at + EventRowWord.kind] = kind;
  words[at + EventRowWord.chunks] = chunks;
  words[at + EventRowWord.chunk] = chunk;
  return at + EventRowWord.body;
}
