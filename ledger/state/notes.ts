import { RECORD_KIND } from '../audit-layout.ts';
import { crossingKindOf } from '../crossing-kind.ts';
import { notesOf, type SubBatch } from '../entry.ts';
import { ledgerOf } from '../fields.ts';
import {
  CrossingKind,
  OpenRowWord,
  RECORD_WORDS,
  ResultWord,
  RuleVersion,
  TransferWord,
} from '../layout.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_TIME_WORD,
  ErasureReason,
  isNoted,
  NOTE_BODY_WORDS,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
  noteEnd,
} from '../note.ts';
import { isImported } from '../row-kind.ts';
import { CREATED, InternalStatus } from '../status.ts';
import { copy } from '../u128.ts';
import { copyU64, copyWords, writeSafeU64 } from '../words.ts';
import { addEvent } from './events.ts';
import type { ResultWriter } from './results.ts';
import type { LedgerState } from './state.ts';

type Time = { readonly lo: number; readonly hi: number };

/**
 * Stores the remittance information (notes) of a batch of transfers that has just been applied, for
 * those that were booked or prepared for another unit. No rule depends on a note, and all linked
 * chains have ended, so this is never rolled back.
 */
export function storeNotes(
  state: LedgerState,
  subBatch: SubBatch,
  words: Uint32Array,
  results: ResultWriter,
): void {
  const { offset, stride } = results.subBatches.at(-1)!;
  let from = notesOf(subBatch);
  for (let i = 0, at = subBatch.bodyAt; i < subBatch.count; i += 1, at += RECORD_WORDS) {
    if (!isNoted(words, at)) continue;
    const end = noteEnd(words, from);
    const result = offset + i * stride;
    const status = results.words[result + ResultWord.status]!;
    if (status === CREATED || status === InternalStatus.crossing_opened) {
      const note = state.notes.append(words.subarray(from, end));
      const notes = state.notes.words;
      copy(words, at + TransferWord.id, notes, note + NoteWord.id);
      const timestamp = note + NoteWord.timestamp;
      if (isImported(words, at)) copyU64(words, at + TransferWord.timestamp, notes, timestamp);
      else copyU64(results.words, result + ResultWord.timestamp, notes, timestamp);
      notes[note + NoteWord.ledger] = ledgerOf(words, at);
      record(state, note);
    }
    from = end;
  }
}

/**
 * Stores a transfer's remittance information (note), erased or not, that a restore has read from a
 * backup.
 */
export function restoreNote(state: LedgerState, note: Uint32Array): void {
  record(state, state.notes.append(note));
}

/**
 * Records the erasure of a transfer's remittance information (note), without checking that there is
 * any. `words` has the transfer's id, timestamp and ledger and the reason at `at`, followed by the
 * time of erasure unless `time` is passed.
 */
export function eraseNote(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  time: Time = {
    lo: words[at + ERASURE_TIME_WORD] ?? 0,
    hi: words[at + ERASURE_TIME_WORD + 1] ?? 0,
  },
): void {
  const ledger = words[at + NoteWord.ledger]!;
  const reason = words[at + ERASURE_REASON_WORD]!;
  erase(state, words, at + NoteWord.id, at + NoteWord.timestamp, ledger, reason, time);
}

/**
 * Erases the remittance information (note) of an aborted cross-unit transfer, if this unit stored
 * it at the prepare step. Users request erasure by transfer, so a note without a booked transfer
 * could never be erased later. `row` is the offset of the transfer's in-flight row.
 */
export function dropNote(state: LedgerState, words: Uint32Array, row: number): void {
  const at = row + OpenRowWord.record;
  if (!isNoted(words, at) || crossingKindOf(words, row) === CrossingKind.account) return;
  // Older rules refuse the flag `noted` and store no note, but such a transfer may still have been
  // sent to other units to make its refusal final.
  if (state.ruleVersion < RuleVersion.notes) return;
  if (words[row + OpenRowWord.requester] !== 0) return;
  const [id, timestamp] = [at + TransferWord.id, at + TransferWord.timestamp];
  erase(state, words, id, timestamp, ledgerOf(words, at), ErasureReason.notBooked, state.time);
}

function record(state: LedgerState, note: number): void {
  const notes = state.notes.words;
  const body = addEvent(state, RECORD_KIND.note);
  copyWords(notes, note, state.events.rows.words, body, NOTE_BODY_WORDS);
  writeSafeU64(notes, note + NoteWord.sequence, state.events.last);
  state.digest.mix(notes[note + NoteWord.hash]!);
}

function erase(
  state: LedgerState,
  words: Uint32Array,
  id: number,
  timestamp: number,
  ledger: number,
  reason: number,
  time: Time,
): void {
  const at = state.notes.addRow(NOTE_HEAD_WORDS);
  const notes = state.notes.words;
  copy(words, id, notes, at + NoteWord.id);
  copyU64(words, timestamp, notes, at + NoteWord.timestamp);
  notes[at + NoteWord.ledger] = ledger;
  notes[at + ERASURE_REASON_WORD] = reason;
  notes[at + ERASURE_TIME_WORD] = time.lo;
  notes[at + ERASURE_TIME_WORD + 1] = time.hi;
  notes[at + NoteWord.form] = NoteForm.erasure;
  const body = addEvent(state, RECORD_KIND.erasure);
  copyWords(notes, at, state.events.rows.words, body, ERASURE_TIME_WORD + 2);
  writeSafeU64(notes, at + NoteWord.sequence, state.events.last);
  state.digest.mix(notes[at + NoteWord.timestamp]!);
}
