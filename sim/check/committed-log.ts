import { type Entry, EntryKind } from '../../consensus/types.ts';
import type { EntryResults } from '../../ledger/machine/machine.ts';
import { EntryUnpacker } from '../../ledger/packed-entry.ts';
import { bytesOf } from '../../ledger/words.ts';
import { Slab } from '../../server/core/gateway/slab.ts';

export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: number;
  /** The entry's bytes, unpacked if it is a command of a ledger unit. Aligned to 4 bytes. */
  readonly payload: Uint8Array;
  /**
   * The packed result of each transfer or other operation in the entry, in order. Empty if the
   * entry is not a state machine command.
   */
  readonly results: Uint32Array;
  /** Simulated time at which the first replica applied the entry. */
  readonly appliedUs: number;
}

/**
 * The reference log of one unit: each entry and its results as the first replica applied them.
 * Every later replica is compared with it.
 */
export class CommittedLog {
  /** Entries by log index. They are recorded when applied, so log compaction removes none. */
  readonly #entries: (CommittedEntry | undefined)[] = [];
  /**
   * Slab allocator for the copied payloads and results. Two buffers per entry would dominate
   * garbage collection.
   */
  readonly #slab = new Slab();
  readonly #unpacker = new EntryUnpacker();

  get lastIndex(): number {
    return this.#entries.length - 1;
  }

  at(index: number): CommittedEntry | undefined {
    return this.#entries[index];
  }

  /**
   * Yields all entries in log order. Throws at a gap, which is an entry that no replica has
   * applied.
   */
  *all(): Generator<CommittedEntry> {
    for (let index = 1; index < this.#entries.length; index += 1) {
      const entry = this.#entries[index];
      if (entry === undefined) throw new Error(`entry ${index} was applied by nobody`);
      yield entry;
    }
  }

  *commands(): Generator<CommittedEntry> {
    for (const entry of this.all()) if (entry.kind === EntryKind.command) yield entry;
  }

  /**
   * Records an entry that a replica has applied. Returns how it differs from what another replica
   * applied at that index, or null if it doesn't.
   */
  add(entry: Entry, results: EntryResults | null, nowUs: number): string | null {
    const { index, term, kind } = entry;
    // Only the commands of a ledger unit have results. Their payloads are stored unpacked, as they
    // were applied.
    const payload =
      results === null ? entry.payload : bytesOf(this.#unpacker.wordsOf(entry.payload));
    const existing = this.#entries[index];
    if (existing === undefined) {
      const copied = this.#copyOf(results === null ? NO_BYTES : bytesOf(wordsOf(results)));
      this.#entries[index] = {
        index,
        term,
        kind,
        payload: bytesOf(this.#copyOf(payload)).subarray(0, payload.length),
        results: copied,
        appliedUs: nowUs,
      };
      return null;
    }
    if (existing.term !== term || existing.kind !== kind) {
      return `it is of term ${term} and kind ${kind}, elsewhere of ${existing.term} and ${existing.kind}`;
    }
    if (Buffer.compare(existing.payload, payload) !== 0) return 'its bytes are others elsewhere';
    if (results !== null && !sameWords(existing.results, wordsOf(results))) {
      return 'its results are others elsewhere';
    }
    return null;
  }

  /** Copies `bytes` into the slab, padded to whole 32-bit words. */
  #copyOf(bytes: Uint8Array): Uint32Array {
    const copy = this.#slab.take(Math.ceil(bytes.length / 4));
    bytesOf(copy).set(bytes);
    return copy;
  }
}

const NO_BYTES = new Uint8Array(0);

function wordsOf({ words, subBatches }: EntryResults): Uint32Array {
  const last = subBatches.at(-1);
  return words.subarray(0, last === undefined ? 0 : last.offset + last.count * last.stride);
}

function sameWords(a: Uint32Array, b: Uint32Array): boolean {
  return Buffer.compare(bytesOf(a), bytesOf(b)) === 0;
}
