/**
 * Reads transfers' remittance information (notes). A note is stored in the unit where its transfer
 * began, which follows from the accounts unless the transfer was part of a chain. So that unit is
 * asked first, and all other units for what it does not have. A note is never silently omitted: the
 * read fails if its unit does not answer, and an archived note is marked as such.
 */
import { RowKind, TRANSFER_ROW_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { isErased, isNoted, NOTE_HEAD_WORDS, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { isImported, resolves, rowKindOf, startsAtCredit } from '../../../ledger/row-kind.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { copy, equal } from '../../../ledger/u128.ts';
import { copyWords } from '../../../ledger/words.ts';
import { NOTE_KEY_WORDS } from '../books/notes.ts';
import { EvenkeelError } from '../error.ts';
import { NOTE_KEYS_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import { ARCHIVED_KIND } from '../reads/look-ups.ts';
import { archivedNote, hasKey, isArchived } from '../reads/notes.ts';
import { OLD_NOTES_HEADS_WORD, OldNotesWord } from '../reads/old-notes.ts';
import { concat, putU64, u64At } from '../words.ts';
import type { NotesDone, RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';
import { WaitingRead } from './waiting-read.ts';

export interface StoredNote {
  readonly unit: number;
  /**
   * A transfer's packed remittance information. If it was erased, only its header (transfer id,
   * timestamp and so on) remains.
   */
  readonly note: Uint32Array;
}

type NotesFound = (error: EvenkeelError | null, notes: readonly StoredNote[]) => void;

/**
 * Whether a stored transfer can have remittance information (a note) to show: its own or, for a
 * post or void, its pending transfer's.
 */
export function mayShowNote(row: Uint32Array): boolean {
  return isNoted(row, 0) || resolves(row);
}

/**
 * Finds the stored remittance information (note) of each transfer in `records`. There must be at
 * least one transfer, and each must have its timestamp and be flagged as having a note. `done` is
 * never called synchronously.
 */
export function findNotes(
  context: ReadContext,
  records: readonly Uint32Array[],
  done: NotesFound,
): RequestHandle {
  const waiting = waitForNotes(context, done);
  search(context, waiting, records, done);
  return waiting;
}

/**
 * Reads the remittance information (note) of each stored transfer in `rows`. A post or void without
 * a note gets the note of its pending transfer.
 */
export function readNotes(
  context: ReadContext,
  rows: readonly Uint32Array[],
  done: NotesDone,
): RequestHandle {
  const waiting = waitForNotes(context, done);
  withHolds(context, waiting, rows, (owners) => {
    const noted = owners.filter((owner) => isNoted(owner, 0));
    const answer: NotesFound = (error, found) => {
      let next = 0;
      const noteOf = (owner: Uint32Array) => {
        if (isNoted(owner, 0)) return found[next++]!.note;
        return rowKindOf(owner) === ARCHIVED_KIND ? archivedNote() : null;
      };
      done(error, error !== null ? [] : owners.map(noteOf));
    };
    if (noted.length > 0) search(context, waiting, noted, answer);
    else {
      context.later(0, () => answer(null, []));
      waiting.cancel();
    }
  });
  return waiting;
}

/**
 * Finds the remittance information (notes) that units still store for these archived transfer ids,
 * up to the timestamp `through`, so that it can be erased. Returns only each note's header, without
 * its text. Each unit is read page by page, and the time limit applies to each page.
 */
export function findOldNotes(
  context: ReadContext,
  ids: Uint32Array,
  through: bigint,
  done: NotesFound,
): RequestHandle {
  const found: StoredNote[] = [];
  const waiting = new Map<number, WaitingRead>();
  const cancel = () => {
    for (const one of waiting.values()) one.cancel();
  };
  const fail = (error: EvenkeelError) => {
    cancel();
    done(error, []);
  };
  const ask = (unit: number, after: bigint) => {
    const query = concat([new Uint32Array(OldNotesWord.ids), ids]);
    putU64(query, OldNotesWord.after, after);
    putU64(query, OldNotesWord.through, through);
    const page = waitForNotes(context, fail);
    waiting.set(unit, page);
    const answered = (_outcome: number, words: Uint32Array) => {
      page.cancel();
      waiting.delete(unit);
      for (let at = OLD_NOTES_HEADS_WORD; at < words.length; at += NOTE_HEAD_WORDS)
        found.push({ unit, note: words.slice(at, at + NOTE_HEAD_WORDS) });
      const next = u64At(words, 0);
      if (next !== 0n) ask(unit, next);
      else if (waiting.size === 0) done(null, found);
    };
    page.keep(context.router.request(unit, RequestKind.oldNotes, query, answered));
  };
  for (const unit of context.units()) ask(unit, 0n);
  return { cancel };
}

function waitForNotes(context: ReadContext, done: (error: EvenkeelError, none: []) => void) {
  const what = () => "a unit that stores a note (see 'evenkeel status')";
  return new WaitingRead(context, what, (error) => done(error, []));
}

/**
 * Finds the transfers whose remittance information (note) `rows` should show: calls `done` with
 * `rows`, in which each post or void without a note is replaced by its pending transfer.
 */
function withHolds(
  context: ReadContext,
  waiting: WaitingRead,
  rows: readonly Uint32Array[],
  done: (owners: readonly Uint32Array[]) => void,
): void {
  const { pendingId } = TransferWord;
  const owners = [...rows];
  const posts = [...rows.keys()].filter((i) => resolves(rows[i]!) && !isNoted(rows[i]!, 0));
  const byUnit = Map.groupBy(posts, (i) => {
    const row = rows[i]!;
    return context.unitOf(
      row,
      (rowKindOf(row) === RowKind.creditSide ? creditHome : debitHome)(row, 0),
    );
  });
  let unanswered = byUnit.size;
  for (const [unit, own] of byUnit) {
    const ids = concat(own.map((i) => rows[i]!.subarray(pendingId, pendingId + 4)));
    const answered = (_outcome: number, holds: Uint32Array) => {
      let at = 0;
      for (const i of own) {
        if (!equal(holds, at, rows[i]!, pendingId)) continue;
        owners[i] = holds.subarray(at, at + TRANSFER_ROW_WORDS);
        at += TRANSFER_ROW_WORDS;
      }
      unanswered -= 1;
      if (unanswered === 0) done(owners);
    };
    waiting.keep(context.router.request(unit, RequestKind.lookupTransfers, ids, answered));
  }
  if (byUnit.size === 0) done(owners);
}

function search(
  context: ReadContext,
  waiting: WaitingRead,
  records: readonly Uint32Array[],
  done: NotesFound,
): void {
  const found: StoredNote[] = [];
  const likely = records.map((record) => {
    const isAtCredit = startsAtCredit(record) && !resolves(record);
    return context.unitOf(record, (isAtCredit ? creditHome : debitHome)(record, 0));
  });
  // A refused import leaves an erased note, and may since have been booked in another unit with the
  // same timestamp.
  const isOpen = (i: number) =>
    found[i] === undefined ||
    isArchived(found[i].note) ||
    (isErased(found[i].note, 0) && isImported(records[i]!));
  let open = [...records.keys()];
  let [unanswered, hasAskedAll] = [0, false];
  const askAll = (isFor: (unit: number, i: number) => boolean) => {
    for (const unit of context.units()) {
      const own = open.filter((i) => isFor(unit, i));
      for (let from = 0; from < own.length; from += NOTE_KEYS_MAX) {
        ask(unit, own.slice(from, from + NOTE_KEYS_MAX));
      }
    }
  };
  const ask = (unit: number, positions: readonly number[]) => {
    const keys = keysOf(positions.map((i) => records[i]!));
    const answered = (_outcome: number, notes: Uint32Array) => {
      for (let k = 0, at = 0; k < positions.length && at < notes.length; k += 1) {
        if (!hasKey(notes, at, keys, k * NOTE_KEY_WORDS)) continue;
        const note = notes.subarray(at, noteEnd(notes, at));
        const i = positions[k]!;
        if (isArchived(note) ? !found[i] : isOpen(i)) found[i] = { unit, note };
        at += note.length;
      }
      unanswered -= 1;
      goOn();
    };
    unanswered += 1;
    waiting.keep(context.router.request(unit, RequestKind.notes, keys, answered));
  };
  const goOn = () => {
    open = open.filter(isOpen);
    if (open.length > 0 && unanswered === 0 && !hasAskedAll) {
      hasAskedAll = true;
      askAll((unit, i) => unit !== likely[i]);
    }
    if (open.length > 0 && unanswered > 0) return;
    waiting.cancel();
    if (open.every((i) => found[i] !== undefined)) done(null, found);
    else done(new EvenkeelError('note_missing', 'no unit has the note of a transfer'), []);
  };
  askAll((unit, i) => unit === likely[i]);
}

function keysOf(records: readonly Uint32Array[]): Uint32Array {
  const keys = new Uint32Array(records.length * NOTE_KEY_WORDS);
  records.forEach((record, i) => {
    copy(record, TransferWord.id, keys, i * NOTE_KEY_WORDS + NoteWord.id);
    copyWords(record, TransferWord.timestamp, keys, i * NOTE_KEY_WORDS + NoteWord.timestamp, 2);
  });
  return keys;
}
