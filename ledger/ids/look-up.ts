import { InvariantError, invariant } from '../invariant.ts';
import { WordBuffer } from '../words.ts';

/**
 * Result of looking up a transfer id on disk: the stored transfer (with its `PendingState`),
 * 'burnt' if the transfer was refused and its id may never succeed, 'archived' if archiving has
 * deleted the transfer, or null if the id is unknown.
 */
export type LookUpResult = Uint32Array | 'burnt' | 'archived' | null;

/**
 * The keys of transfers that must be read from disk before the next Raft entry can be applied.
 * Nearly always empty.
 */
export interface MissingKeys {
  /** Ids of the transfers to look up on disk, 4 words each. */
  readonly ids: Uint32Array;
  /** Booking timestamps of the transfers to read from disk, 2 words each. */
  readonly timestamps: Uint32Array;
}

/**
 * Which of a transfer's ids is looked up on disk: its own, or that of the pending transfer that it
 * posts or voids.
 */
export const LookUpRole = { own: 0, pending: 1 } as const;
const ROLES = 2;

/**
 * Lets a Raft entry be applied without I/O. It collects the keys that the entry needs from disk,
 * each under a number (`ordinal`), and then holds the values that the caller has read. Values are
 * fetched mostly in ascending order of that number, though linked transfers may go back and fetch
 * theirs twice.
 */
class KeyLookUps<T> {
  readonly #keyWords: number;
  readonly #ordinals = new WordBuffer();
  readonly #keys = new WordBuffer();
  #requested: Uint32Array = new Uint32Array(0);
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

  /**
   * Ends the list of keys for this Raft entry, and returns them packed, for the caller to read from
   * disk.
   */
  close(): Uint32Array {
    this.#found = [];
    this.#cursor = 0;
    if (this.#requested.length > 0 || this.#ordinals.length > 0)
      this.#requested = this.#ordinals.take();
    return this.#requested.length === 0 ? this.#requested : this.#keys.take();
  }

  answer(found: readonly T[]): void {
    const count = this.#requested.length;
    invariant(found.length === count, `${found.length} answers for ${count} missing keys`);
    this.#found = found;
    this.#cursor = 0;
  }

  /**
   * Returns the value that was read from disk for the key that `ask` registered under `ordinal`.
   * Throws if there is no such key. The value was read before the Raft entry was applied, so it is
   * stale if an earlier event of that entry has changed it.
   */
  of(ordinal: number): T {
    const ordinals = this.#requested;
    while (this.#cursor > 0 && ordinals[this.#cursor - 1]! >= ordinal) this.#cursor -= 1;
    while (this.#cursor < ordinals.length && ordinals[this.#cursor]! < ordinal) this.#cursor += 1;
    if (ordinals[this.#cursor] !== ordinal) {
      throw new InvariantError('a key is neither resident, looked up nor excluded');
    }
    return this.#found[this.#cursor]!;
  }
}

/**
 * Collects the transfer ids and timestamps that must be looked up on disk for one Raft entry, and
 * holds the results while the entry is applied.
 */
export class LookUps {
  readonly #ids = new KeyLookUps<LookUpResult>(4);
  readonly #rows = new KeyLookUps<Uint32Array | null>(2);

  askId(event: number, role: number, words: Uint32Array, at: number): void {
    this.#ids.ask(event * ROLES + role, words, at);
  }

  askRow(event: number, words: Uint32Array, at: number): void {
    this.#rows.ask(event, words, at);
  }

  close(): MissingKeys {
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
