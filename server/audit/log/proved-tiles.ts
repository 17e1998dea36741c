import { rootOfAll } from '../../../ledger/audit/hash.ts';
import { type HashStore, TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { rootAt, type TreeHead } from '../../../ledger/audit/tree.ts';
import { HASH_BYTES } from '../../../ledger/audit-layout.ts';
import { assertIntact, isSame } from './corruption.ts';
import { TileStore } from './tile-store.ts';

/** Maximum number of verified tiles (256 hashes each) in the cache, which then takes 512 KiB. */
const TILES_MAX = 64;

/**
 * Reads an audit log's stored Merkle hashes, and throws `audit_damaged` unless they lead to the
 * root of a signed checkpoint. Hashes that no checkpoint covers yet are in no export, and are
 * returned unverified.
 */
export class ProvedTiles extends TileStore {
  /**
   * Returns the size and root of a checkpoint with at least `size` leaves, or null if there is
   * none.
   */
  signedOver: (size: number) => TreeHead | null = () => null;
  #size = 0;
  /**
   * The incomplete last tile (group of 256 hashes) of each level of the Merkle tree, at `#size`
   * leaves. Together they determine the root.
   */
  #edge: Uint8Array[] = [];
  readonly #proved = new Map<string, Uint8Array>();

  override read(level: number, index: number, count: number): Uint8Array {
    const number = Math.floor(index / TILE_HASHES);
    const key = `${level}/${number}`;
    // The tiles kept for archived records are protected by the database's checksums.
    const cached = this.#proved.get(key) ?? this.baseTile(level, number);
    const some = cached && hashesIn(cached, index, count);
    if (some?.length === count * HASH_BYTES) return some;
    if (!this.#covers((index + count) * TILE_HASHES ** level))
      return super.read(level, index, count);
    const isFull = (number + 1) * TILE_HASHES ** (level + 1) <= this.#size;
    const tile = isFull ? this.#fullTile(level, number) : this.#edge[level]!;
    if (this.#proved.size === TILES_MAX) this.#proved.clear();
    this.#proved.set(key, tile);
    return hashesIn(tile, index, count);
  }

  #fullTile(level: number, number: number): Uint8Array {
    const tile = super.read(level, number * TILE_HASHES, TILE_HASHES).slice();
    const fits = isSame(rootOfAll(tile), this.read(level + 1, number, 1));
    assertIntact(fits, `tile ${number} of level ${level} does not fit the hash above it`);
    return tile;
  }

  #covers(size: number): boolean {
    if (size <= this.#size) return true;
    const head = this.signedOver(size);
    if (head === null) return false;
    const edge: Uint8Array[] = [];
    for (let end = head.size; end > 0; end = Math.floor(end / TILE_HASHES)) {
      const count = end % TILE_HASHES;
      edge.push(super.read(edge.length, end - count, count).slice());
    }
    const read: HashStore['read'] = (level, ...which) => hashesIn(edge[level]!, ...which);
    const root = rootAt({ read, write: () => {} }, head.size);
    assertIntact(isSame(root, head.root), `the hashes do not lead to checkpoint ${head.size}`);
    [this.#size, this.#edge] = [head.size, edge];
    return true;
  }
}

function hashesIn(tile: Uint8Array, index: number, count: number): Uint8Array {
  const from = (index % TILE_HASHES) * HASH_BYTES;
  return tile.subarray(from, from + count * HASH_BYTES);
}
