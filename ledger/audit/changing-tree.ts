import { copyWords } from '../words.ts';
import { NodePages } from './node-pages.ts';

/**
 * One node is kept for so many of the level below. Those between are worked out again each time, so
 * larger blocks take less memory, and more hashes for a change.
 */
const BLOCK = 4;
const BLOCK_SHIFT = 2;
/** The tree works on this many blocks together, for a hasher is fast only with many messages. */
const ROW_BLOCKS = 64;
export const ROW_NODES = ROW_BLOCKS * BLOCK;

/** A kind of tree tells how its nodes are made, in a row of ROW_NODES. */
export interface NodeRow {
  readonly nodeWords: number;
  readonly words: Uint32Array;
  /** The row starts at this word. */
  readonly start: number;
  /** Picks the leaves of one block, from number `first` on, for the row's nodes from `place` on. */
  pickLeaves(first: number, count: number, place: number): void;
  /** Puts the nodes of all leaves that were picked into the row. */
  writeLeaves(count: number): void;
  /** Joins the first two nodes, the next two and so on. The results stand at the row's start. */
  joinPairs(pairs: number): void;
}

/**
 * A tree of RFC 6962's shape has leaves that change. Its root is worked out from those that have,
 * and from what the tree keeps of the rest.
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

  /** There are `size` leaves now. New or changed are those with these numbers, ascending. */
  update(size: number, changed: ArrayLike<number>): void {
    let below = size;
    let blocks = blocksOf(changed);
    for (let level = 0; ; level += 1) {
      if (level === this.#levels.length) this.#levels.push(new NodePages(this.#row.nodeWords));
      const nodes = this.#levels[level]!;
      nodes.grow(Math.ceil(below / BLOCK));
      for (let from = 0; from < blocks.length; from += ROW_BLOCKS)
        this.#renew(level, below, blocks.slice(from, from + ROW_BLOCKS));
      if (nodes.count === 1) return;
      below = nodes.count;
      blocks = blocksOf(blocks);
    }
  }

  /** Returns a copy. */
  root(): Uint32Array {
    return this.#levels.at(-1)!.pageOf(0).slice(0, this.#row.nodeWords);
  }

  /**
   * Returns a copy of the roots of the subtrees of `leaves` leaves each, which must be a power of
   * BLOCK. The last subtree may have fewer.
   */
  subtrees(leaves: number): Uint32Array {
    const { nodeWords } = this.#row;
    const nodes = this.#levels[Math.log2(leaves) / BLOCK_SHIFT - 1] ?? this.#levels.at(-1);
    const roots = new Uint32Array((nodes?.count ?? 0) * nodeWords);
    for (let i = 0; i * nodeWords < roots.length; i += 1)
      copyWords(nodes!.pageOf(i), nodes!.offsetOf(i), roots, i * nodeWords, nodeWords);
    return roots;
  }

  /** Only the last block of a level can be short, so no pair reaches from one block into the next. */
  #renew(level: number, below: number, blocks: readonly number[]): void {
    const { words, start, nodeWords } = this.#row;
    const [lower, nodes] = [level === 0 ? null : this.#levels[level - 1]!, this.#levels[level]!];
    let place = 0;
    for (const block of blocks) {
      const first = block * BLOCK;
      const count = Math.min(BLOCK, below - first);
      const to = start + place * nodeWords;
      if (lower === null) this.#row.pickLeaves(first, count, place);
      else copyWords(lower.pageOf(first), lower.offsetOf(first), words, to, count * nodeWords);
      place += count;
    }
    if (lower === null) this.#row.writeLeaves(place);
    this.#joinBlocks(place);
    for (const [i, block] of blocks.entries())
      copyWords(
        words,
        start + i * nodeWords,
        nodes.pageOf(block),
        nodes.offsetOf(block),
        nodeWords,
      );
  }

  /** Leaves one node for each block of the row. A node without a partner goes up as it is. */
  #joinBlocks(count: number): void {
    const { words, start, nodeWords } = this.#row;
    for (let round = 0, left = count; round < BLOCK_SHIFT; round += 1, left = (left + 1) >>> 1) {
      const pairs = left >>> 1;
      const isOdd = left % 2 === 1;
      // Joining may write over the last node.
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
