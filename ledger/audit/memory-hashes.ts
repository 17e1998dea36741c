import { HASH_BYTES } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import type { HashStore } from './hash-store.ts';

/**
 * An in-memory store of Merkle tree hashes (32 bytes per leaf), for temporary trees that serve a
 * single request.
 */
export class MemoryHashes implements HashStore {
  readonly #levels: Level[] = [];

  write(level: number, index: number, hashes: Uint8Array): void {
    this.#levels[level] ??= { bytes: new Uint8Array(HASH_BYTES), length: 0 };
    const there = this.#levels[level];
    const at = index * HASH_BYTES;
    invariant(at <= there.length, 'hashes would leave a gap');
    there.length = Math.max(there.length, at + hashes.length);
    if (there.length > there.bytes.length) {
      const grown = new Uint8Array(Math.max(there.length, there.bytes.length * 2));
      grown.set(there.bytes);
      there.bytes = grown;
    }
    there.bytes.set(hashes, at);
  }

  read(level: number, index: number, count: number): Uint8Array {
    const there = this.#levels[level];
    const end = (index + count) * HASH_BYTES;
    invariant(there !== undefined && end <= there.length, 'a read goes past the stored hashes');
    return there.bytes.subarray(index * HASH_BYTES, end);
  }
}

interface Level {
  bytes: Uint8Array;
  length: number;
}
