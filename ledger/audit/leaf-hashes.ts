import { AUDIT_RECORD_WORDS, ENTRY_BYTES, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { bytesOf } from '../words.ts';
import { type HashStore, TILE_HASHES } from './hash-store.ts';
import { HASHER_START, type Hasher, LEAF } from './hasher.ts';
import { addHashes } from './tree.ts';

const HASH_WORDS = HASH_BYTES / 4;

// Layout of the hasher's memory: the hashes of a tile, then its salts, then its records.
const SALTS = HASHER_START + TILE_HASHES * HASH_BYTES;
const RECORDS = SALTS + TILE_HASHES * SALT_BYTES;
/** End of the range of the hasher's memory that `LeafHashes` overwrites, as a byte address. */
export const LEAF_HASHES_END = SALTS + TILE_HASHES * ENTRY_BYTES;

/**
 * Hashes salted records into the leaves of a Merkle tree, and stores them with the roots of full
 * tiles (256 leaves).
 */
export class LeafHashes {
  readonly #hasher: Hasher;
  readonly #store: HashStore;
  /**
   * The leaf hashes of the tile (group of 256 leaves) that is being filled. They are kept until the
   * next tile begins.
   */
  readonly #tile = new Uint32Array(TILE_HASHES * HASH_WORDS);
  readonly #tileBytes = bytesOf(this.#tile);
  #size: number;

  /** Resumes after the first `size` leaves in the store. */
  constructor(hasher: Hasher, store: HashStore, size: number) {
    this.#hasher = hasher;
    this.#store = store;
    this.#size = size;
    const inTile = size % TILE_HASHES;
    if (inTile > 0) this.#tileBytes.set(store.read(0, size - inTile, inTile));
  }

  get size(): number {
    return this.#size;
  }

  /** The number of leaves that still fit into the current tile (group of 256 leaves). */
  get free(): number {
    return TILE_HASHES - (this.#size % TILE_HASHES);
  }

  /**
   * Appends `count` records from index `first`, with their salts. They must fit into the current
   * tile (group of 256 leaves). Returns their leaf hashes, which are valid until the next call.
   */
  add(records: Uint32Array, first: number, count: number, salts: Uint8Array): Uint32Array {
    const { words, bytes } = this.#hasher;
    const end = first + count;
    bytes.set(salts.subarray(first * SALT_BYTES, end * SALT_BYTES), SALTS);
    words.set(records.subarray(first * AUDIT_RECORD_WORDS, end * AUDIT_RECORD_WORDS), RECORDS / 4);
    this.#hasher.hashEntries(LEAF, SALTS, RECORDS, HASHER_START, count);
    const hashes = bytes.subarray(HASHER_START, HASHER_START + count * HASH_BYTES);
    const inTile = this.#size % TILE_HASHES;
    this.#tileBytes.set(hashes, inTile * HASH_BYTES);
    this.#store.write(0, this.#size, hashes);
    this.#size += count;
    if (inTile + count === TILE_HASHES) this.#closeTile();
    return this.#tile.subarray(inTile * HASH_WORDS, (inTile + count) * HASH_WORDS);
  }

  #closeTile(): void {
    this.#hasher.bytes.set(this.#tileBytes, HASHER_START);
    const root = this.#hasher.reduceToRoot(TILE_HASHES);
    addHashes(this.#store, 1, this.#size / TILE_HASHES - 1, root);
  }
}
