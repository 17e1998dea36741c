/**
 * Hashes per tile of the Merkle tree, as in C2SP tlog-tiles. Each hash above level 0 is the root of
 * one full tile of the level below.
 */
export const TILE_HASHES = 256;

/**
 * Storage for the 32-byte hashes of a tiled Merkle tree. Level 0 has the leaf hashes. Hash n of
 * level l + 1 is the root over hashes 256n to 256n + 255 of level l, and exists as soon as they all
 * do.
 */
export interface HashStore {
  /**
   * Stores hashes in a level, starting at `index`. After a restart, existing hashes may be written
   * again with the same values.
   */
  write(level: number, index: number, hashes: Uint8Array): void;
  /**
   * Returns `count` hashes from `index` on, which must exist and be in one tile. The result is
   * valid until the next call.
   */
  read(level: number, index: number, count: number): Uint8Array;
}
