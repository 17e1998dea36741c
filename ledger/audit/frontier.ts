import { AUDIT_RECORD_WORDS, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { emptyRoot, nodeHash } from './hash.ts';
import { HASHER_START, type Hasher, LEAF } from './hasher.ts';
import { saltsFrom } from './salts.ts';

/** Maximum number of leaves in a subtree that is hashed in one batch. */
const SUBTREE_MAX = 1_024;
// Layout of the hasher's memory: the hashes of a subtree and some padding, then its salts, then its
// records.
const SALTS = HASHER_START + (SUBTREE_MAX + 4) * HASH_BYTES;
const RECORDS = SALTS + SUBTREE_MAX * SALT_BYTES;

/**
 * Computes the Merkle root of a unit's audit log from its records. It keeps only the roots of the
 * largest full subtrees, so it can check a log of any length but can't produce proofs.
 */
export class Frontier {
  readonly #hasher: Hasher;
  readonly #saltKey: Uint8Array;
  readonly #subtrees: Uint8Array[];
  #size: number;

  /**
   * Resumes from a log of `size` leaves. `subtrees` has the roots of the complete subtrees that
   * cover those leaves, largest first.
   */
  constructor(hasher: Hasher, saltKey: Uint8Array, size = 0, subtrees: readonly Uint8Array[] = []) {
    this.#hasher = hasher;
    this.#saltKey = saltKey;
    this.#size = size;
    this.#subtrees = [...subtrees];
  }

  get size(): number {
    return this.#size;
  }

  root(): Uint8Array {
    if (this.#subtrees.length === 0) return emptyRoot();
    return this.#subtrees.reduceRight((right, left) => nodeHash(left, right));
  }

  add(records: Uint32Array): void {
    for (let at = 0; at < records.length;) {
      const left = (records.length - at) / AUDIT_RECORD_WORDS;
      let count = SUBTREE_MAX;
      while (count > left || this.#size % count !== 0) count /= 2;
      let root = this.#rootOf(records.subarray(at, at + count * AUDIT_RECORD_WORDS), count);
      for (let before = this.#size / count; before % 2 === 1; before = (before - 1) / 2) {
        root = nodeHash(this.#subtrees.pop()!, root);
      }
      this.#subtrees.push(root);
      this.#size += count;
      at += count * AUDIT_RECORD_WORDS;
    }
  }

  #rootOf(records: Uint32Array, count: number): Uint8Array {
    const hasher = this.#hasher;
    hasher.bytes.set(saltsFrom(this.#saltKey, this.#size, count), SALTS);
    hasher.words.set(records, RECORDS / 4);
    hasher.hashEntries(LEAF, SALTS, RECORDS, HASHER_START, count);
    return hasher.reduceToRoot(count);
  }
}
