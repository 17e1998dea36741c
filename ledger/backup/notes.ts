/**
 * How a backup stores transfers' remittance information (notes), which can be erased later. The
 * audit records have only the notes' hashes. For each block of records, the texts are in a separate
 * file, which omits notes that were already erased at export. Another small file lists the block's
 * erasures, so that a restore knows them all before it writes any text.
 *
 * A note that is erased in the backup itself keeps its header in the file, marked
 * `NoteForm.archived`.
 */
import { kindAt } from '../audit/log.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_WORDS,
  ErasureReason,
  isErased,
  matchesHash,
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
 * Size of one item in a backup's list of erased remittance information (notes): the body of the
 * erasure's audit record, and that record's index in the audit log (u64).
 */
const LISTED_WORDS = ERASURE_WORDS + 2;

/**
 * Returns the packed remittance information (notes) that the audit records refer to, in order,
 * omitting erased notes. `find` reads notes from the unit's database by their packed keys.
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
 * Pairs audit records with the remittance information (notes) in a backup file, `contents`. Returns
 * a note for each record of kind `note`, marked as erased if the file omits it. Returns null unless
 * each note in the file belongs to a record and matches its hash.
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
      : matchesHash(contents, next);
    if (!isIntact) return null;
    notes.push(contents.subarray(next, end));
    next = end;
  }
  return next === contents.length ? notes : null;
}

/**
 * Whether a transfer's remittance text (note) was erased from the backup file after it had been
 * backed up, as opposed to being erased before and never backed up.
 */
export function isErasedInBackup(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] === NoteForm.archived;
}

/**
 * Returns the header that remains after erasing a transfer's remittance information (note). `at` is
 * the offset of the note, or of the body of its audit record.
 */
export function erasedNote(words: Uint32Array, at: number): Uint32Array {
  const head = new Uint32Array(NOTE_HEAD_WORDS);
  head.set(words.subarray(at, at + NOTE_BODY_WORDS));
  head[NoteWord.form] = NoteForm.erased;
  return head;
}

/**
 * Returns a copy of transfers' packed remittance information (notes), in which the notes selected
 * by `isGone` keep only their header. `form` is the erasure marker written to that header.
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
 * A transfer's remittance text (note) can be erased later. Lists the erasures among `records`,
 * which start at audit log index `first`, so that a restore can omit those texts.
 * The notes of refused transfers are erased automatically, which can be frequent. Such an erasure
 * is left out if `notes`, the notes of `records`, already has that note without its text.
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
 * Index of which remittance information (notes) of one unit's transfers is erased later in a
 * backup, so that a restore can omit those texts.
 */
export class BackupErasures {
  /**
   * For each erased remittance text (note), the audit log index of its last erasure, by transfer id
   * and timestamp.
   */
  readonly #leaves = new Map<string, number>();
  readonly #size: number;

  /**
   * `size` is the number of audit records that the restore replays. `lists` are the backup's packed
   * lists of erasures, in log order.
   */
  constructor(size: number, lists: readonly Uint32Array[] = []) {
    this.#size = size;
    for (const listed of lists) this.add(listed);
  }

  /**
   * Adds the packed list of erasures of one block of the backup's audit records. Lists must be
   * added in log order.
   */
  add(listed: Uint32Array): void {
    for (let at = 0; at < listed.length; at += LISTED_WORDS) {
      const leaf = readSafeU64(listed, at + ERASURE_WORDS);
      // Ignore the erasure for a transfer refused after the restore point: the restored cluster
      // decides that transfer again.
      if (leaf < this.#size || isRequested(listed, at)) this.#leaves.set(noteKey(listed, at), leaf);
    }
  }

  /**
   * Whether the remittance information (note) whose record has index `leaf` in the audit log is
   * erased by a later record.
   */
  erases(note: Uint32Array, leaf: number): boolean {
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
