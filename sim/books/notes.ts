import { NOTE_HEAD_WORDS, NoteForm, NoteWord, noteEnd, referenceOf } from '../../ledger/note.ts';
import {
  NOTE_KEY_WORDS,
  pageOfKeys,
  type ReferencePage,
  type ReferenceQuery,
  sequenceOfNote,
} from '../../server/core/books/notes.ts';
import { concat, u64At } from '../../server/core/words.ts';

/** The notes of simulated books. References have no index. */
export class NoteTable {
  /** Notes ascend by sequence. */
  readonly #notes: Uint32Array[] = [];
  readonly #positions = new Map<string, number[]>();

  /** Takes notes and erasures as a fold has them. */
  put(notes: Uint32Array): void {
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      const note = notes.slice(at, noteEnd(notes, at));
      const key = keyOf(note, 0);
      const positions = this.#positions.get(key) ?? [];
      if (note[NoteWord.form] === NoteForm.erasure) {
        for (const position of positions) this.#erase(position, sequenceOfNote(note, 0));
      } else this.#positions.set(key, [...positions, this.#notes.push(note) - 1]);
    }
  }

  at(keys: Uint32Array): (Uint32Array | null)[] {
    return Array.from({ length: keys.length / NOTE_KEY_WORDS }, (_, i) => {
      const position = this.#positions.get(keyOf(keys, i * NOTE_KEY_WORDS))?.at(-1);
      return position === undefined ? null : this.#notes[position]!.slice();
    });
  }

  withReference(query: ReferenceQuery): ReferencePage {
    const found = this.#notes.filter((note) => {
      const timestamp = u64At(note, NoteWord.timestamp);
      if (timestamp < query.fromTimestamp || timestamp > query.toTimestamp) return false;
      return Buffer.compare(referenceOf(note, 0), query.reference) === 0;
    });
    return pageOfKeys(concat(found.map((note) => note.subarray(0, NOTE_KEY_WORDS))), query, null);
  }

  between(after: number, through: number, limit: number): Uint32Array {
    const found = this.#notes.filter(
      (note) => sequenceOfNote(note, 0) > after && sequenceOfNote(note, 0) <= through,
    );
    return concat(found.slice(0, limit));
  }

  #erase(position: number, before: number): void {
    const head = this.#notes[position]!.slice(0, NOTE_HEAD_WORDS);
    head[NoteWord.form] = NoteForm.erased;
    if (sequenceOfNote(head, 0) < before) this.#notes[position] = head;
  }
}

function keyOf(words: Uint32Array, at: number): string {
  return words.subarray(at, at + NOTE_KEY_WORDS).join();
}
