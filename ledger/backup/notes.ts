/**
 * The records of a block have only the hashes of notes. Their contents are a file of their own, which
 * lacks those that were erased when the cut was made. Another small file lists the block's erasures, so
 * that a restore knows them all before it writes any text.
 *
 * A text that is erased in the backup itself leaves its head in the file, in the form `archived`.
 */
import { kindAt } from '../audit/log.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_WORDS,
  ErasureReason,
  fitsHash,
  isErased,
  NOTE_BODY_WORDS,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
  noteEnd,
  noteKey,
} from '../note.ts';
import { joinRows } from '../state/seals.ts';
import { readSafeU64, writeSafeU64 } from '../words.ts';

const { body } = AuditRecordWord;
/** A listed erasure is the body of its record, and the index (u64) of its leaf. */
const LISTED_WORDS = ERASURE_WORDS + 2;

/** Gives the notes of the records that are not erased, packed and in order. `find` is `Books.notesAt`. */
export function contentsOf(
  records: Uint32Array,
  find: (keys: Uint32Array) => (Uint32Array | null)[],
): Uint32Array {
  const places: number[] = [];
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (kindAt(records, at) === RECORD_KIND.note) places.push(at);
  }
  const keys = joinRows(
    places.map((at) => records.subarray(at + body, at + body + NoteWord.ledger)),
  );
  const whole = (places.length === 0 ? [] : find(keys)).flatMap((note, i) => {
    invariant(note !== null, 'the books lack a note that the audit log has');
    return !isErased(note, 0) && isOf(records, places[i]!, note, 0) ? [note] : [];
  });
  return joinRows(whole);
}

/**
 * Gives a note for each record of one, which is erased if `contents` lacks it. Gives null unless each of
 * the contents belongs to a record, and fits its hash.
 */
export function notesOf(records: Uint32Array, contents: Uint32Array): Uint32Array[] | null {
  const notes: Uint32Array[] = [];
  let next = 0;
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (kindAt(records, at) !== RECORD_KIND.note) continue;
    if (!isOf(records, at, contents, next)) {
      notes.push(erasedNote(records, at + body));
      continue;
    }
    const end = noteEnd(contents, next);
    if (end > contents.length) return null;
    const isSound = isErased(contents, next) ? isStruck(contents, next) : fitsHash(contents, next);
    if (!isSound) return null;
    notes.push(contents.subarray(next, end));
    next = end;
  }
  return next === contents.length ? notes : null;
}

/** The cut had the text of this note, which was later erased in the backup. */
export function isStruck(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] === NoteForm.archived;
}

/** Gives what is left after an erasure of the note, or of the record's body, at `at`. */
export function erasedNote(words: Uint32Array, at: number): Uint32Array {
  const head = new Uint32Array(NOTE_HEAD_WORDS);
  head.set(words.subarray(at, at + NOTE_BODY_WORDS));
  head[NoteWord.form] = NoteForm.erased;
  return head;
}

/** Copies stored notes, and takes the texts from those that `isGone` picks. */
export function withoutTexts(
  notes: Uint32Array,
  isGone: (note: Uint32Array) => boolean,
  form: number = NoteForm.erased,
): Uint32Array {
  const left: Uint32Array[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    const note = notes.subarray(at, noteEnd(notes, at));
    left.push(isGone(note) ? note.slice(0, NOTE_HEAD_WORDS).with(NoteWord.form, form) : note);
  }
  return joinRows(left);
}

/**
 * Lists the erasures among the records, the first of which is leaf `first`. Refused transfers may be
 * many, so theirs are left out if the block has the note, and that without a content.
 */
export function erasuresOf(
  records: Uint32Array,
  notes: readonly Uint32Array[],
  first: number,
): Uint32Array {
  const listed: Uint32Array[] = [];
  const gone = new Set<string>();
  for (let at = 0, note = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    const kind = kindAt(records, at);
    if (kind === RECORD_KIND.note && notes[note++]![NoteWord.form] === NoteForm.erased)
      gone.add(noteKey(records, at + body));
    if (kind !== RECORD_KIND.erasure) continue;
    const isGone = gone.delete(noteKey(records, at + body));
    if (isGone && !isAsked(records, at + body)) continue;
    const row = records.slice(at + body, at + body + LISTED_WORDS);
    writeSafeU64(row, ERASURE_WORDS, first + at / AUDIT_RECORD_WORDS);
    listed.push(row);
  }
  return joinRows(listed);
}

/** The erasures that a backup has of one unit's notes. */
export class Erasures {
  /** The leaf of the last erasure, by id and timestamp. */
  readonly #leaves = new Map<string, number>();
  readonly #size: number;

  /** The restore ends with a log of `size` leaves. */
  constructor(size: number, lists: readonly Uint32Array[] = []) {
    this.#size = size;
    for (const listed of lists) this.add(listed);
  }

  /** Takes what `erasuresOf` has listed, in the order of the log. */
  add(listed: Uint32Array): void {
    for (let at = 0; at < listed.length; at += LISTED_WORDS) {
      const leaf = readSafeU64(listed, at + ERASURE_WORDS);
      // The restored cluster decides anew about a transfer that was refused after the cut.
      if (leaf < this.#size || isAsked(listed, at)) this.#leaves.set(noteKey(listed, at), leaf);
    }
  }

  /** Tells whether the note, whose record is this leaf, is erased later. */
  cover(note: Uint32Array, leaf: number): boolean {
    return this.#leaves.size > 0 && (this.#leaves.get(noteKey(note, 0)) ?? 0) > leaf;
  }
}

function isAsked(words: Uint32Array, at: number): boolean {
  return words[at + ERASURE_REASON_WORD] === ErasureReason.asked;
}

function isOf(records: Uint32Array, at: number, notes: Uint32Array, note: number): boolean {
  for (let word = 0; word < NOTE_BODY_WORDS; word += 1) {
    if (records[at + body + word] !== notes[note + word]) return false;
  }
  return true;
}
