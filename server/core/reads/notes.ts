/**
 * Reads the remittance information (notes) of a unit's transfers: the notes in SQLite, overlaid
 * with the notes and erasures in memory.
 */
import { TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { NOTE_HEAD_WORDS, NoteForm, NoteWord, noteEnd, referenceOf } from '../../../ledger/note.ts';
import { equal } from '../../../ledger/u128.ts';
import { NOTE_KEY_WORDS, pageOfKeys, type ReferenceQuery } from '../books/notes.ts';
import { concat, u64At } from '../words.ts';
import { findTransfers } from './look-ups.ts';
import type { ReadSource } from './source.ts';

/**
 * Whether two packed records of remittance information, or their keys, at `words[a]` and
 * `others[b]` belong to the same transfer: they have the same transfer id and timestamp.
 */
export function hasKey(words: Uint32Array, a: number, others: Uint32Array, b: number): boolean {
  const { timestamp } = NoteWord;
  return (
    equal(words, a, others, b) &&
    words[a + timestamp] === others[b + timestamp] &&
    words[a + timestamp + 1] === others[b + timestamp + 1]
  );
}

/**
 * Returns the packed remittance information (notes) found for these keys (transfer id and
 * timestamp), in their order.
 * A key from the archived period gets a placeholder marked `archived` instead, unless its note is
 * still kept. It is kept if its transfer is in flight or exempt from archiving or, for a transfer
 * in another unit, if `Horizon.keepsRemoteNote` says so.
 */
export function lookupNotes(source: ReadSource, keys: Uint32Array): Uint32Array {
  const { machine } = source;
  const { horizon } = machine;
  const notes = notesAt(source, keys).map((note, i) => {
    const key = keys.subarray(i * NOTE_KEY_WORDS, (i + 1) * NOTE_KEY_WORDS);
    const timestamp = u64At(key, NoteWord.timestamp);
    if (horizon === null || timestamp > horizon.time) return note;
    if (note === null) return archivedNote(key);
    const row = rowOf(source, note);
    const counts =
      row instanceof Uint32Array
        ? !horizon.archives(row, 0, machine.pendingStateOf(row))
        : row === 'open' || horizon.keepsRemoteNote(timestamp);
    return counts ? note : archivedNote(key);
  });
  return concat(notes.filter((note) => note !== null));
}

/**
 * Returns the stored transfer to which this remittance information (note) belongs, if this unit has
 * it, even if it is archived; 'open' if the transfer is still in flight; else null.
 */
export function rowOf(source: ReadSource, note: Uint32Array): Uint32Array | 'open' | null {
  const [row] = findTransfers(source, note.subarray(NoteWord.id, NoteWord.id + 4));
  if (!(row instanceof Uint32Array)) return row === 'open' ? row : null;
  return u64At(row, TransferWord.timestamp) === u64At(note, NoteWord.timestamp) ? row : null;
}

export function archivedNote(key: ArrayLike<number> = []): Uint32Array {
  const note = new Uint32Array(NOTE_HEAD_WORDS);
  note.set(key);
  note[NoteWord.form] = NoteForm.archived;
  return note;
}

export function isArchived(note: Uint32Array): boolean {
  return note[NoteWord.form] === NoteForm.archived;
}

export function notesAt({ machine, books }: ReadSource, keys: Uint32Array): (Uint32Array | null)[] {
  const found = books.notesAt(keys);
  applyNotes(machine.dirtyNotes(), keys, found);
  return found;
}

/**
 * Overlays remittance information (notes) read from SQLite with newer changes: updates `found`,
 * which has one note per key, in place with the `later` notes and erasures, oldest first.
 */
export function applyNotes(
  later: readonly Uint32Array[],
  keys: Uint32Array,
  found: (Uint32Array | null)[],
): void {
  // Maps are fastest with small integers.
  const hashOf = (words: Uint32Array, at: number) => words[at + NoteWord.timestamp]! & 0x3fff_ffff;
  const wanted = Map.groupBy(found.keys(), (i) => hashOf(keys, i * NOTE_KEY_WORDS));
  for (const notes of later) {
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      const positions = wanted.get(hashOf(notes, at));
      if (positions === undefined) continue;
      for (const i of positions) {
        if (!hasKey(notes, at, keys, i * NOTE_KEY_WORDS)) continue;
        found[i] =
          notes[at + NoteWord.form] === NoteForm.erasure
            ? (found[i]?.slice(0, NOTE_HEAD_WORDS).with(NoteWord.form, NoteForm.erased) ?? null)
            : notes.subarray(at, noteEnd(notes, at));
      }
    }
  }
}

/**
 * Returns one page of the remittance information (notes) that has the query's payment reference.
 * `next` is the timestamp at which to continue, or null at the end.
 */
export function notesWithReference(
  source: ReadSource,
  query: ReferenceQuery,
): { readonly notes: readonly Uint32Array[]; readonly next: bigint | null } {
  const stored = source.books.notesWithReference(query);
  const candidates = concat([stored.keys, ...dirtyCandidates(source, query)]);
  const { keys, next } = pageOfKeys(candidates, query, stored.next);
  const notes = notesAt(source, keys).filter((note, i): note is Uint32Array => {
    // A note may briefly be both in SQLite and in memory.
    if (i > 0 && hasKey(keys, i * NOTE_KEY_WORDS, keys, (i - 1) * NOTE_KEY_WORDS)) return false;
    return note !== null && Buffer.compare(referenceOf(note, 0), query.reference) === 0;
  });
  return { notes, next };
}

/**
 * Searches the remittance information (notes) that is not yet written to SQLite for the query's
 * payment reference and time range, and returns the keys. It first compares whole words of the
 * encoded field, to avoid allocating for each of the many notes.
 */
function dirtyCandidates({ machine }: ReadSource, query: ReferenceQuery): Uint32Array[] {
  const { reference, fromTimestamp, toTimestamp } = query;
  const { length } = reference;
  const field = Uint8Array.of(
    0x0a,
    ...(length < 0x80 ? [length] : [length | 0x80, 1]),
    ...reference,
  );
  const first = new Uint32Array(field.buffer, 0, Math.floor(field.length / WORD_BYTES));
  const keys: Uint32Array[] = [];
  for (const notes of machine.dirtyNotes()) {
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      let same = 0;
      while (same < first.length && notes[at + NoteWord.content + same] === first[same]) same += 1;
      if (same < first.length || Buffer.compare(referenceOf(notes, at), reference) !== 0) continue;
      const timestamp = u64At(notes, at + NoteWord.timestamp);
      if (timestamp < fromTimestamp || timestamp > toTimestamp) continue;
      keys.push(notes.subarray(at, at + NOTE_KEY_WORDS));
    }
  }
  return keys;
}
