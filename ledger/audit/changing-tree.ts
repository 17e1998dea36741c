import { copyWords } from '../words.ts';
import { NodePages } from './node-pages.ts';

/**
 * Fan-out between the stored levels of the tree. The binary levels in between are recomputed, so a
 * larger value takes less memory and more hashing per change.
 */
const BLOCK = 4;
const BLOCK_SHIFT = 2;
/**
 * How many groups of BLOCK sibling nodes are hashed in one batch, because the SIMD hasher is fast
 * only with many messages.
 */
const ROW_BLOCKS = 64;
export const ROW_NODES = ROW_BLOCKS * BLOCK;

/**
 * A scratch buffer of ROW_NODES tree nodes, with the operations that compute leaves and parents in
 * it. Each kind of Merkle tree has its own implementation.
 */
export interface NodeRow {
  readonly nodeWords: number;
  readonly words: Uint32Array;
  /** Index in `words` of the buffer's first node. */
  readonly start: number;
  /**
   * Loads the data of `count` consecutive leaves (at most BLOCK), starting at the tree's leaf
   * `first`. `writeLeaves` then hashes them into the buffer's nodes from `index` on.
   */
  pickLeaves(first: number, count: number, index: number): void;
  /**
   * Hashes the `count` leaves that `pickLeaves` has loaded, and writes their nodes to the buffer.
   */
  writeLeaves(count: number): void;
  /**
   * Replaces each pair of adjacent nodes by its parent. The parents are written to the start of the
   * buffer.
   */
  joinPairs(pairs: number): void;
}

/**
 * A Merkle tree of RFC 6962's shape whose leaves can change. It caches inner nodes, so an update
 * rehashes only the paths above the changed leaves.
 */
export class ChangingTree {
  readonly #row: NodeRow;
  readonly #odd: Uint32Array;
  readonly #levels: NodePages[] = [];

  constructor(row: NodeRow) {
    this.#row = row;
    this.#odd = new Uint32Array(row.nodeWords);
  }

  get bytes(): number {
    return this.#levels.reduce((bytes, level) => bytes + level.bytes, 0);
  }

  /**
   * Rehashes the tree, which now has `size` leaves. `changed` lists the new and changed leaves in
   * ascending order.
   */
  update(size: number, changed: ArrayLike<number>): void {
    let below = size;
    let blocks = blocksOf(changed);
    for (let level = 0; ; level += 1) {
      if (level === this.#levels.length) this.#levels.push(new NodePages(this.#row.nodeWords));
      const nodes = this.#levels[level]!;
      nodes.grow(Math.ceil(below / BLOCK));
      for (let from = 0; from < blocks.length; from += ROW_BLOCKS)
        this.#rehash(level, below, blocks.slice(from, from + ROW_BLOCKS));
      if (nodes.count === 1) return;
      below = nodes.count;
      blocks = blocksOf(blocks);
    }
  }

  /** Returns a copy of the root node. */
  root(): Uint32Array {
    return this.#levels.at(-1)!.pageOf(0).slice(0, this.#row.nodeWords);
  }

  /**
   * Returns a copy of the roots of the subtrees that have `leaves` leaves each, a power of BLOCK.
   * The last subtree may have fewer.
   */
  subtrees(leaves: number): Uint32Array {
    const { nodeWords } = this.#row;
    const nodes = this.#levels[Math.log2(leaves) / BLOCK_SHIFT - 1] ?? this.#levels.at(-1);
    const roots = new Uint32Array((nodes?.count ?? 0) * nodeWords);
    for (let i = 0; i * nodeWords < roots.length; i += 1)
      copyWords(nodes!.pageOf(i), nodes!.offsetOf(i), roots, i * nodeWords, nodeWords);
    return roots;
  }

  /**
   * Recomputes the nodes of `level` whose indexes are in `blocks`. Each is the root over a block of
   * BLOCK nodes of the level below, which has `below` nodes. Only the last block can be short, so
   * no pair spans two blocks.
   */
  #rehash(level: number, below: number, blocks: readonly number[]): void {
    const { words, start, nodeWords } = this.#row;
    const [lower, nodes] = [level === 0 ? null : this.#levels[level - 1]!, this.#levels[level]!];
    let index = 0;
    for (const block of blocks) {
      const first = block * BLOCK;
      const count = Math.min(BLOCK, below - first);
      const to = start + index * nodeWords;
      if (lower === null) this.#row.pickLeaves(first, count, index);
      else copyWords(lower.pageOf(first), lower.offsetOf(first), words, to, count * nodeWords);
      index += count;
    }
    if (lower === null) this.#row.writeLeaves(index);
    this.#joinBlocks(index);
    for (const [i, block] of blocks.entries())
      copyWords(
        words,
        start + i * nodeWords,
        nodes.pageOf(block),
        nodes.offsetOf(block),
        nodeWords,
      );
  }

  /**
   * Reduces each group of BLOCK nodes among the scratch buffer's first `count` to its Merkle root.
   * A node without a sibling moves up unchanged.
   */
  #joinBlocks(count: number): void {
    const { words, start, nodeWords } = this.#row;
    for (let round = 0, left = count; round < BLOCK_SHIFT; round += 1, left = (left + 1) >>> 1) {
      const pairs = left >>> 1;
      const isOdd = left % 2 === 1;
      // Joining may overwrite the last node.
      if (isOdd) copyWords(words, start + (left - 1) * nodeWords, this.#odd, 0, nodeWords);
      this.#row.joinPairs(pairs);
      if (isOdd) copyWords(this.#odd, 0, words, start + pairs * nodeWords, nodeWords);
    }
  }
}

function blocksOf(numbers: ArrayLike<number>): number[] {
  const blocks: number[] = [];
  for (let i = 0; i < numbers.length; i += 1) {
    const block = numbers[i]! >>> BLOCK_SHIFT;
    if (blocks.at(-1) !== block) blocks.push(block);
  }
  return blocks;
}
