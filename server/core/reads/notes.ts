/**
 * Reads a unit's transfer notes (remittance data): those in SQLite, overlaid with the notes and
 * erasures in memory.
 */
import { TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { NOTE_HEAD_WORDS, NoteForm, NoteWord, noteEnd, referenceOf } from '../../../ledger/note.ts';
import { equal } from '../../../ledger/u128.ts';
import { NOTE_KEY_WORDS, pageOfKeys, type ReferenceQuery } from '../books/notes.ts';
import { concat, u64At } from '../words.ts';
import { findTransfers } from './look-ups.ts';
import type { ReadSource } from './source.ts';

/**
 * Whether the packed note or note key at `words[a]` has the same transfer id and timestamp as the
 * one at `others[b]`.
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
 * Returns the packed transfer notes found, in the order of the keys (id and timestamp). A note from
 * before the archive horizon is returned only if its transfer is open or not archived, or if
 * another unit has the row and the horizon keeps such notes. Other keys that old get a placeholder
 * of the form `archived`.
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
 * Returns the row of a note's transfer if this unit has it, even if it is archived; 'open' if the
 * transfer is still in flight; else null.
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
 * Updates `found`, which has one transfer note per key, in place with the `later` notes and
 * erasures, oldest first.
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
 * Returns one page of the transfer notes that currently have the query's reference. `next` is the
 * timestamp at which to continue, or null at the end.
 */
export function notesWithReference(
  source: ReadSource,
  query: ReferenceQuery,
): { readonly notes: readonly Uint32Array[]; readonly next: bigint | null } {
  const inBooks = source.books.notesWithReference(query);
  const candidates = concat([inBooks.keys, ...dirtyCandidates(source, query)]);
  const { keys, next } = pageOfKeys(candidates, query, inBooks.next);
  const notes = notesAt(source, keys).filter((note, i): note is Uint32Array => {
    // A note may briefly be both in SQLite and in memory.
    if (i > 0 && hasKey(keys, i * NOTE_KEY_WORDS, keys, (i - 1) * NOTE_KEY_WORDS)) return false;
    return note !== null && Buffer.compare(referenceOf(note, 0), query.reference) === 0;
  });
  return { notes, next };
}

/**
 * Returns the keys of the in-memory notes that have the query's reference, within its time range.
 * It first compares whole words of the encoded field, to avoid allocating for each of the many
 * notes.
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
