/**
 * Transfer notes in a backup. A block's records have only the notes' hashes. The contents are in a
 * separate file, which omits notes that were already erased when the block was exported. Another
 * small file lists the block's erasures, so that a restore knows them all before it writes any
 * text.
 *
 * A note that is erased in the backup itself keeps its header in the file, with the form
 * `archived`.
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
import { concat, readSafeU64, writeSafeU64 } from '../words.ts';

const { body } = AuditRecordWord;
/**
 * Size of one item in a backup block's list of erasures: the body of the erasure record, and its
 * leaf index (u64).
 */
const LISTED_WORDS = ERASURE_WORDS + 2;

/**
 * Returns the packed transfer notes of the `note` records, in order, omitting erased ones. `find`
 * is `Books.notesAt`.
 */
export function noteContentsOf(
  records: Uint32Array,
  find: (keys: Uint32Array) => (Uint32Array | null)[],
): Uint32Array {
  const offsets: number[] = [];
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (kindAt(records, at) === RECORD_KIND.note) offsets.push(at);
  }
  const keys = concat(
    offsets.map((at) => records.subarray(at + body, at + body + NoteWord.ledger)),
  );
  const whole = (offsets.length === 0 ? [] : find(keys)).flatMap((note, i) => {
    invariant(note !== null, 'the books lack a note that the audit log has');
    return !isErased(note, 0) && isOf(records, offsets[i]!, note, 0) ? [note] : [];
  });
  return concat(whole);
}

/**
 * Returns a transfer note for each `note` record, marked as erased if it is missing from
 * `contents`. Returns null unless each of the contents belongs to a record and matches its hash.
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
    const isIntact = isErased(contents, next)
      ? isErasedInBackup(contents, next)
      : fitsHash(contents, next);
    if (!isIntact) return null;
    notes.push(contents.subarray(next, end));
    next = end;
  }
  return next === contents.length ? notes : null;
}

/** Whether the transfer note's text was in the backup at first, and was later erased there. */
export function isErasedInBackup(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] === NoteForm.archived;
}

/**
 * Returns the header that remains after erasing a transfer note. `at` is the offset of the note, or
 * of its record's body.
 */
export function erasedNote(words: Uint32Array, at: number): Uint32Array {
  const head = new Uint32Array(NOTE_HEAD_WORDS);
  head.set(words.subarray(at, at + NOTE_BODY_WORDS));
  head[NoteWord.form] = NoteForm.erased;
  return head;
}

/**
 * Returns a copy of packed transfer notes in which those selected by `isGone` keep only their
 * header, marked with `form`.
 */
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
  return concat(left);
}

/**
 * Lists the note erasures among the records, which start at leaf index `first`. Erasures for
 * refused transfers can be numerous, so they are omitted if the note is in the same block and
 * already has no content.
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
    if (isGone && !isRequested(records, at + body)) continue;
    const row = records.slice(at + body, at + body + LISTED_WORDS);
    writeSafeU64(row, ERASURE_WORDS, first + at / AUDIT_RECORD_WORDS);
    listed.push(row);
  }
  return concat(listed);
}

/**
 * Index of the erasures of one unit's transfer notes in a backup, so that a restore can omit the
 * erased texts.
 */
export class BackupErasures {
  /** Leaf index of each note's last erasure, by transfer id and timestamp. */
  readonly #leaves = new Map<string, number>();
  readonly #size: number;

  /** `size` is the number of audit log leaves at which the restore ends. */
  constructor(size: number, lists: readonly Uint32Array[] = []) {
    this.#size = size;
    for (const listed of lists) this.add(listed);
  }

  /** Adds a list from `erasuresOf`. Lists must be added in log order. */
  add(listed: Uint32Array): void {
    for (let at = 0; at < listed.length; at += LISTED_WORDS) {
      const leaf = readSafeU64(listed, at + ERASURE_WORDS);
      // Ignore the erasure for a transfer refused after the restore point: the restored cluster
      // decides that transfer again.
      if (leaf < this.#size || isRequested(listed, at)) this.#leaves.set(noteKey(listed, at), leaf);
    }
  }

  /** Whether the transfer note whose record is at `leaf` is erased by a later record. */
  cover(note: Uint32Array, leaf: number): boolean {
    return this.#leaves.size > 0 && (this.#leaves.get(noteKey(note, 0)) ?? 0) > leaf;
  }
}

function isRequested(words: Uint32Array, at: number): boolean {
  return words[at + ERASURE_REASON_WORD] === ErasureReason.requested;
}

function isOf(records: Uint32Array, at: number, notes: Uint32Array, note: number): boolean {
  for (let word = 0; word < NOTE_BODY_WORDS; word += 1) {
    if (records[at + body + word] !== notes[note + word]) return false;
  }
  return true;
}
