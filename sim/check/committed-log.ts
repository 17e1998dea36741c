import { type Entry, EntryKind } from '../../consensus/types.ts';
import type { Results } from '../../ledger/machine/machine.ts';
import { EntryUnpacker } from '../../ledger/packed-entry.ts';
import { Slab } from '../../server/core/gateway/slab.ts';

export interface CommittedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: number;
  /** The payload is aligned to words. */
  readonly payload: Uint8Array;
  /** Each event has a result, sub-batch by sub-batch. An entry that was no command has none. */
  readonly results: Uint32Array;
  /** The first replica applied the entry at this time. */
  readonly appliedUs: number;
}

/** The log has what the first replica applied, and all others are compared with that. */
export class CommittedLog {
  /**
   * Entries stand by their index. They are seen when they are applied, so none is missing because a
   * log was compacted.
   */
  readonly #entries: (CommittedEntry | undefined)[] = [];
  /**
   * Entries are copied into slabs, since two buffers an entry would be most of what the collector
   * has to go through.
   */
  readonly #copies = new Slab();
  readonly #unpacker = new EntryUnpacker();

  get lastIndex(): number {
    return this.#entries.length - 1;
  }

  at(index: number): CommittedEntry | undefined {
    return this.#entries[index];
  }

  /** Entries come in the order of the log. An entry that nobody applied throws. */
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

  /** The result says what differs from what another replica has applied there, or is null. */
  add(entry: Entry, results: Results | null, nowUs: number): string | null {
    const { index, term, kind } = entry;
    // Only the commands of a ledger's unit have results. They are kept as they were applied.
    const payload =
      results === null ? entry.payload : bytesOf(this.#unpacker.wordsOf(entry.payload));
    const known = this.#entries[index];
    if (known === undefined) {
      const own = this.#copyOf(results === null ? NO_BYTES : bytesOf(wordsOf(results)));
      this.#entries[index] = {
        index,
        term,
        kind,
        payload: bytesOf(this.#copyOf(payload)).subarray(0, payload.length),
        results: own,
        appliedUs: nowUs,
      };
      return null;
    }
    if (known.term !== term || known.kind !== kind) {
      return `it is of term ${term} and kind ${kind}, elsewhere of ${known.term} and ${known.kind}`;
    }
    if (Buffer.compare(known.payload, payload) !== 0) return 'its bytes are others elsewhere';
    if (results !== null && !sameWords(known.results, wordsOf(results))) {
      return 'its results are others elsewhere';
    }
    return null;
  }

  /** The copy has whole words. */
  #copyOf(bytes: Uint8Array): Uint32Array {
    const copy = this.#copies.take(Math.ceil(bytes.length / 4));
    bytesOf(copy).set(bytes);
    return copy;
  }
}

const NO_BYTES = new Uint8Array(0);

function wordsOf({ words, subBatches }: Results): Uint32Array {
  const last = subBatches.at(-1);
  return words.subarray(0, last === undefined ? 0 : last.offset + last.count * last.stride);
}

function sameWords(a: Uint32Array, b: Uint32Array): boolean {
  return Buffer.compare(bytesOf(a), bytesOf(b)) === 0;
}

function bytesOf({ buffer, byteOffset, byteLength }: Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
