import { HASH_BYTES } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { emptyRoot, nodeHash, rootOfAll } from './hash.ts';
import { type HashStore, TILE_HASHES } from './hash-store.ts';

// RFC 6962 Merkle trees over stored hashes. Sizes and indices go up to 2^53.

export interface TreeHead {
  readonly size: number;
  readonly root: Uint8Array;
}

/**
 * Appends leaf hashes to a Merkle tree of `size` leaves, and stores the roots of the tiles (256
 * hashes) that they complete.
 */
export function addLeaves(store: HashStore, size: number, hashes: Uint8Array): void {
  addHashes(store, 0, size, hashes);
}

/**
 * Stores hashes in one level of a Merkle tree from `index` on, and in the levels above the roots of
 * the tiles (256 hashes) that they complete.
 */
export function addHashes(
  store: HashStore,
  level: number,
  index: number,
  hashes: Uint8Array,
): void {
  if (hashes.length === 0) return;
  store.write(level, index, hashes);
  const first = Math.floor(index / TILE_HASHES);
  const end = Math.floor((index + hashes.length / HASH_BYTES) / TILE_HASHES);
  const roots = new Uint8Array((end - first) * HASH_BYTES);
  for (let tile = first; tile < end; tile += 1) {
    const root = rootOfAll(store.read(level, tile * TILE_HASHES, TILE_HASHES));
    roots.set(root, (tile - first) * HASH_BYTES);
  }
  addHashes(store, level + 1, first, roots);
}

/** Returns the Merkle root over the first `size` leaves (MTH in RFC 6962). */
export function rootAt(store: HashStore, size: number): Uint8Array {
  return size === 0 ? emptyRoot() : rootOf(store, 0, size);
}

/**
 * Returns the inclusion proof for leaf `index` in a tree of `size` leaves: the sibling hashes on
 * its path, lowest first (PATH in RFC 6962).
 */
export function inclusionProof(store: HashStore, index: number, size: number): Uint8Array[] {
  invariant(index >= 0 && index < size, 'a proof of a leaf that is not in the tree');
  const proof: Uint8Array[] = [];
  let from = 0;
  let to = size;
  while (to - from > 1) {
    const middle = from + leftSize(to - from);
    if (index < middle) {
      proof.push(rootOf(store, middle, to));
      to = middle;
    } else {
      proof.push(rootOf(store, from, middle));
      from = middle;
    }
  }
  return proof.reverse();
}

/**
 * Returns the proof that the tree of `size` leaves extends the tree of `oldSize` leaves, which must
 * be at least 1 (PROOF in RFC 6962).
 */
export function consistencyProof(store: HashStore, oldSize: number, size: number): Uint8Array[] {
  invariant(oldSize > 0 && oldSize <= size, 'the old size of a consistency proof is out of range');
  const proof: Uint8Array[] = [];
  let from = 0;
  let to = size;
  while (oldSize < to) {
    const middle = from + leftSize(to - from);
    if (oldSize <= middle) {
      proof.push(rootOf(store, middle, to));
      to = middle;
    } else {
      proof.push(rootOf(store, from, middle));
      from = middle;
    }
  }
  // If `from` is 0, this subtree is the old tree, whose root the verifier already has.
  if (from > 0) proof.push(rootOf(store, from, to));
  return proof.reverse();
}

/**
 * Returns the roots of the complete subtrees that cover the first `size` leaves, largest first: one
 * for each 1 bit of `size`. They suffice to compute the root after further appends.
 */
export function frontierAt(store: HashStore, size: number): Uint8Array[] {
  const roots: Uint8Array[] = [];
  for (let from = 0; from < size;) {
    const length = powerOfTwoUpTo(size - from);
    roots.push(rootOf(store, from, from + length));
    from += length;
  }
  return roots;
}

/**
 * Yields a Merkle multiproof for the leaves at the ascending indexes `numbers`: the roots of the
 * largest subtrees that contain none of them, from left to right.
 */
export function* multiproof(
  store: HashStore,
  numbers: ArrayLike<number>,
  size: number,
): Generator<Uint8Array> {
  const ends = size > 0 ? [size] : [];
  for (let from = 0, next = 0; ends.length > 0;) {
    const to = ends.at(-1)!;
    const isBeside = next === numbers.length || numbers[next]! >= to;
    if (!isBeside && to - from > 1) {
      ends.push(from + leftSize(to - from));
      continue;
    }
    if (isBeside) yield rootOf(store, from, to);
    else next += 1;
    from = ends.pop()!;
  }
}

/**
 * Returns the number of leaves in the left subtree of a tree of at least 2 leaves: the largest
 * power of 2 below `size`.
 */
export function leftSize(size: number): number {
  return powerOfTwoUpTo(size - 1);
}

function powerOfTwoUpTo(value: number): number {
  let power = 1;
  while (power * 2 <= value) power *= 2;
  return power;
}

/** Returns the root over the leaves [from, to), which must be a subtree. */
function rootOf(store: HashStore, from: number, to: number): Uint8Array {
  let level = 0;
  let tile = 1;
  while (tile * TILE_HASHES <= to - from) {
    tile *= TILE_HASHES;
    level += 1;
  }
  const count = Math.floor((to - from) / tile);
  const whole = powerOfTwoUpTo(count) * tile;
  if (whole === to - from) return rootOfAll(store.read(level, from / tile, count));
  return nodeHash(rootOf(store, from, from + whole), rootOf(store, from + whole, to));
}
