import { InvariantError, invariant } from '../invariant.ts';
import { WordBuffer } from '../words.ts';

/**
 * The books answer for an id with its transfer row (TRANSFER_ROW_WORDS, with its PendingState),
 * with the word that it is burnt or that its row is deleted, or with null.
 */
export type LookUpResult = Uint32Array | 'burnt' | 'archived' | null;

/** The next entry may need what memory can't tell. Nearly always this is nothing. */
export interface Missing {
  /** Books.lookUp takes these transfer ids, four words each. */
  readonly ids: Uint32Array;
  /** Books.rowsAt takes these row timestamps, two words each. */
  readonly timestamps: Uint32Array;
}

/** An event may ask for its own id, and for that of the pending transfer which it resolves. */
export const LookUpRole = { own: 0, pending: 1 } as const;
const ROLES = 2;

/**
 * These are keys that the books were asked for, by event, and then what the books know of them.
 * Events ask in order, those of a chain perhaps twice.
 */
class Answers<T> {
  readonly #keyWords: number;
  readonly #ordinals = new WordBuffer();
  readonly #keys = new WordBuffer();
  #asked: Uint32Array = new Uint32Array(0);
  #found: readonly T[] = [];
  #cursor = 0;

  constructor(keyWords: number) {
    this.#keyWords = keyWords;
  }

  ask(ordinal: number, words: Uint32Array, at: number): void {
    this.#ordinals.push(ordinal);
    const row = this.#keys.addRow(this.#keyWords);
    for (let word = 0; word < this.#keyWords; word += 1) {
      this.#keys.words[row + word] = words[at + word]!;
    }
  }

  /** Ends the list that `ask` built, and returns its keys. */
  close(): Uint32Array {
    this.#found = [];
    this.#cursor = 0;
    if (this.#asked.length > 0 || this.#ordinals.length > 0) this.#asked = this.#ordinals.take();
    return this.#asked.length === 0 ? this.#asked : this.#keys.take();
  }

  answer(found: readonly T[]): void {
    const count = this.#asked.length;
    invariant(found.length === count, `${found.length} answers for ${count} missing keys`);
    this.#found = found;
    this.#cursor = 0;
  }

  /** Must not be asked for a key that an earlier event of the same entry has settled. */
  of(ordinal: number): T {
    const asked = this.#asked;
    while (this.#cursor > 0 && asked[this.#cursor - 1]! >= ordinal) this.#cursor -= 1;
    while (this.#cursor < asked.length && asked[this.#cursor]! < ordinal) this.#cursor += 1;
    if (asked[this.#cursor] !== ordinal) {
      throw new InvariantError('a key is neither resident, looked up nor excluded');
    }
    return this.#found[this.#cursor]!;
  }
}

export class LookUps {
  readonly #ids = new Answers<LookUpResult>(4);
  readonly #rows = new Answers<Uint32Array | null>(2);

  askId(event: number, role: number, words: Uint32Array, at: number): void {
    this.#ids.ask(event * ROLES + role, words, at);
  }

  askRow(event: number, words: Uint32Array, at: number): void {
    this.#rows.ask(event, words, at);
  }

  close(): Missing {
    return { ids: this.#ids.close(), timestamps: this.#rows.close() };
  }

  answer(ids: readonly LookUpResult[], rows: readonly (Uint32Array | null)[]): void {
    this.#ids.answer(ids);
    this.#rows.answer(rows);
  }

  id(event: number, role: number): LookUpResult {
    return this.#ids.of(event * ROLES + role);
  }

  row(event: number): Uint32Array | null {
    return this.#rows.of(event);
  }
}
