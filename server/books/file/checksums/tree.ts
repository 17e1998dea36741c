import {
  entryAt,
  LINK_WORDS,
  linkAt,
  NODE_WORDS,
  type NodeStore,
  NodeWord,
  RootWord,
} from './nodes.ts';

/**
 * Callback for each Merkle tree entry, which starts at `words[at]`. Return false to stop the walk.
 */
export type EntryVisitor = (words: Uint32Array, at: number) => boolean;

/**
 * The Merkle tree of one table, shaped as a B+ tree. Leaves have an entry for each row: its key and
 * its checksum. An inner entry has a lower bound of its child's keys, and the child's number and
 * checksum.
 */
export class MerkleTree {
  readonly #nodes: NodeStore;
  /** Offset, in the common root of all trees, of the link to this tree's top node. */
  readonly #top: number;
  readonly #keyWords: number;

  constructor(nodes: NodeStore, number: number, keyWords: number) {
    this.#nodes = nodes;
    this.#top = RootWord.trees + number * LINK_WORDS;
    this.#keyWords = keyWords;
  }

  /** Checksum of the tree's top node. It covers all entries as of the last save. */
  get checksum(): number {
    return this.#nodes.root[this.#top + 1]!;
  }

  /** Visits the entries from the key `start` upwards, or downwards if `reversed`. */
  walk(start: Uint32Array, reversed: boolean, visit: EntryVisitor): void {
    this.#walk(this.#nodes.read(this.#nodes.root, this.#top), start, reversed, visit);
  }

  /** Adds the entry, or replaces the one with its key. */
  put(entry: Uint32Array): void {
    const nodes = this.#nodes;
    const top = nodes.change(nodes.root, this.#top);
    if (top[NodeWord.count] === 0) setKind(top, false, entry);
    const second = this.#put(top, entry, true);
    if (second === null) return;
    const first = new Uint32Array(second.length);
    move(top, 0, nodes.create(first, this.#keyWords, top));
    setKind(top, true, second);
    insert(top, 0, first);
    insert(top, 1, second);
  }

  /** Removes the entry with this key, which must exist. */
  remove(key: Uint32Array): void {
    const nodes = this.#nodes;
    const top = nodes.change(nodes.root, this.#top);
    this.#remove(top, key);
    if (!top[NodeWord.isInner] || top[NodeWord.count] !== 1) return;
    const child = top[linkAt(top, 0)]!;
    top.set(nodes.change(top, linkAt(top, 0)));
    nodes.free(child);
  }

  #walk(node: Uint32Array, start: Uint32Array, reversed: boolean, visit: EntryVisitor): boolean {
    const isInner = node[NodeWord.isInner] === 1;
    let i = this.#lastUpTo(node, start);
    if (!reversed && (i < 0 || (!isInner && !this.#has(node, i, start)))) i += 1;
    for (; i >= 0 && i < node[NodeWord.count]!; i += reversed ? -1 : 1) {
      const goesOn = isInner
        ? this.#walk(this.#nodes.read(node, linkAt(node, i)), start, reversed, visit)
        : visit(node, entryAt(node, i));
      if (!goesOn) return false;
    }
    return true;
  }

  /**
   * Inserts or replaces an entry in the subtree of `node`. If `node` splits, returns the parent's
   * entry for the new right half, and otherwise null.
   */
  #put(node: Uint32Array, entry: Uint32Array, isLast: boolean): Uint32Array | null {
    let i = this.#lastUpTo(node, entry);
    const isAtEnd = isLast && i === node[NodeWord.count]! - 1;
    if (node[NodeWord.isInner]) {
      if (i < 0) node.set(entry.subarray(0, this.#keyWords), entryAt(node, ++i));
      const second = this.#put(this.#nodes.change(node, linkAt(node, i)), entry, isAtEnd);
      return second && this.#insert(node, i + 1, second, isAtEnd);
    }
    if (i < 0 || !this.#has(node, i, entry)) return this.#insert(node, i + 1, entry, isAtEnd);
    node.set(entry, entryAt(node, i));
    return null;
  }

  /**
   * Inserts `entry` at index `i` of a node. If the node is full, splits it and returns the parent's
   * entry for the new right half. An append at the tree's right edge leaves the left node full,
   * because most keys ascend.
   */
  #insert(node: Uint32Array, i: number, entry: Uint32Array, isAtEnd: boolean): Uint32Array | null {
    const count = node[NodeWord.count]!;
    if (entryAt(node, count + 1) <= NODE_WORDS) {
      insert(node, i, entry);
      return null;
    }
    const keyWords = this.#keyWords;
    const toSecond = new Uint32Array(keyWords + LINK_WORDS);
    const second = this.#nodes.create(toSecond, keyWords, node);
    const kept = isAtEnd ? count : count >>> 1;
    move(node, kept, second);
    if (i < kept) insert(node, i, entry);
    else insert(second, i - kept, entry);
    toSecond.set(second.subarray(NodeWord.entries, NodeWord.entries + keyWords));
    return toSecond;
  }

  /**
   * Removes a key from the subtree of `node`. A shrunken child is merged into its left sibling if
   * it fits, which suits archiving's ascending deletes.
   */
  #remove(node: Uint32Array, key: Uint32Array): void {
    const nodes = this.#nodes;
    const i = this.#lastUpTo(node, key);
    if (node[NodeWord.isInner]) {
      const child = nodes.change(node, linkAt(node, i));
      this.#remove(child, key);
      const count = child[NodeWord.count]!;
      if (count > 0) {
        if (i === 0) return;
        const before = nodes.read(node, linkAt(node, i - 1));
        if (entryAt(before, before[NodeWord.count]! + count) > NODE_WORDS) return;
        move(child, 0, nodes.change(node, linkAt(node, i - 1)));
      }
      nodes.free(node[linkAt(node, i)]!);
    }
    node.copyWithin(entryAt(node, i), entryAt(node, i + 1));
    node.fill(0, entryAt(node, --node[NodeWord.count]!));
  }

  /** Returns the index of the node's last entry whose key is at most `key`, or -1. */
  #lastUpTo(node: Uint32Array, key: Uint32Array): number {
    let from = 0;
    let end = node[NodeWord.count]!;
    // Try the last entry first, because most keys ascend.
    for (let i = end - 1; from < end; i = (from + end) >>> 1) {
      if (compare(node, entryAt(node, i), key, this.#keyWords) <= 0) from = i + 1;
      else end = i;
    }
    return from - 1;
  }

  #has(node: Uint32Array, i: number, key: Uint32Array): boolean {
    return compare(node, entryAt(node, i), key, this.#keyWords) === 0;
  }
}

/**
 * Compares the key at `a[at]` with `key` over `words` words. The result is negative, 0 or positive.
 */
export function compare(a: Uint32Array, at: number, key: Uint32Array, words: number): number {
  let word = 0;
  while (word < words - 1 && a[at + word] === key[word]) word++;
  return a[at + word]! - key[word]!;
}

function setKind(node: Uint32Array, isInner: boolean, entry: Uint32Array): void {
  node[NodeWord.isInner] = Number(isInner);
  node[NodeWord.entryWords] = entry.length;
}

function insert(node: Uint32Array, i: number, entry: Uint32Array): void {
  const at = entryAt(node, i);
  const end = entryAt(node, node[NodeWord.count]!++);
  if (at < end) node.copyWithin(at + entry.length, at, end);
  for (let word = 0; word < entry.length; word++) node[at + word] = entry[word]!;
}

/** Moves the entries of `from`, starting at index `first`, to the end of the node `to`. */
function move(from: Uint32Array, first: number, to: Uint32Array): void {
  const count = from[NodeWord.count]!;
  to.set(
    from.subarray(entryAt(from, first), entryAt(from, count)),
    entryAt(to, to[NodeWord.count]!),
  );
  to[NodeWord.count]! += count - first;
  from.fill(0, entryAt(from, first));
  from[NodeWord.count] = first;
}
