import type { Database } from 'better-sqlite3';
import { wordsOf } from '../../../../ledger/words.ts';
import { BooksCorruption } from './corruption-error.ts';
import { hashWords } from './hash.ts';
import { prepared } from './prepared.ts';

/**
 * Schema of the table that stores the Merkle trees of all other tables. Row 0 is the common root,
 * followed by each tree's top node. Every other row is a tree node or a free node. Rows keep their
 * size and are never deleted, so that SQLite leaves no stale copy of a checksum of erased personal
 * data.
 */
export const NODE_TABLE = `
  CREATE TABLE checksum_node (number INTEGER PRIMARY KEY, words BLOB NOT NULL) STRICT;
`;

const NODES_A_PAGE = 8;
export const NODE_WORDS = 252;
/** Size of a link to a Merkle tree node: the node's number (0 for none) and its checksum. */
export const LINK_WORDS = 2;
/**
 * Word offsets in a Merkle tree node. Each entry of an inner node ends with a link to a child. A
 * free node contains only the link to the next free node.
 */
export const NodeWord = { isInner: 0, entryWords: 1, count: 2, entries: 3 } as const;
/**
 * Word offsets in the Merkle trees' common root: the checksum of its other words, the highest node
 * number, the link to the free list, and a link to each tree.
 */
export const RootWord = { checksum: 0, lastNumber: 1, free: 2, trees: 4 } as const;

/** Maximum number of Merkle tree nodes that a connection caches, about 2 MiB. */
const CACHED_NODES_MAX = 2_048;
const READ = 'SELECT words FROM checksum_node WHERE number = ?';
const ADD = `INSERT INTO checksum_node VALUES (?, zeroblob(${4 * NODE_WORDS}))`;
const WRITE = 'UPDATE checksum_node SET words = ? WHERE number = ?';

/**
 * Stores and caches the nodes of all Merkle trees of a file. A node is reached only through a link
 * that contains its checksum, so a lost, stale or misplaced node is detected. Methods take a link
 * as the array that contains it and its offset.
 */
export class NodeStore {
  root: Uint32Array = new Uint32Array(NODE_WORDS);
  readonly #database: Database;
  readonly #cached = new Map<number, { readonly checksum: number; readonly node: Uint32Array }>();
  /** Dirty nodes by number. `save` writes them, and updates the checksums in the links to them. */
  readonly #changed = new Map<number, Uint32Array>();
  #hasChanged = false;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Deletes all nodes, and creates `trees` empty trees. */
  clear(trees: number): void {
    this.#database.exec('DELETE FROM checksum_node');
    this.root = new Uint32Array(NODE_WORDS);
    const empty = hashWords(this.root, 0, NODE_WORDS);
    for (let number = 0; number <= trees; number++) prepared(this.#database, ADD).run(number);
    for (let tree = 0; tree < trees; tree++)
      this.root.set([tree + 1, empty], RootWord.trees + tree * LINK_WORDS);
    this.root[RootWord.lastNumber] = trees;
    this.#hasChanged = true;
    this.save();
  }

  /**
   * Verifies `stored`, the Merkle trees' common root as read from SQLite, and adopts it. Discards
   * all unsaved changes.
   */
  open(stored: unknown): void {
    const root = nodeOf(stored);
    if (root === null || root[RootWord.checksum] !== hashWords(root, 1, NODE_WORDS - 1))
      throw this.#corrupt(0);
    this.root = root;
    if (this.#hasChanged) this.#changed.clear();
    this.#hasChanged = false;
  }

  read(words: Uint32Array, at: number): Uint32Array {
    const number = words[at]!;
    const checksum = words[at + 1]!;
    const changed = this.#changed.get(number);
    if (changed !== undefined) return changed;
    const cached = this.#cached.get(number);
    if (cached?.checksum === checksum) return cached.node;
    const node = nodeOf(prepared(this.#database, READ).pluck().get(number));
    if (node === null || hashWords(node, 0, NODE_WORDS) !== checksum) throw this.#corrupt(number);
    this.#cache(number, checksum, node);
    return node;
  }

  /**
   * Returns the Merkle tree node that the link (node number and checksum) at `words[at]` leads to,
   * marked dirty so that the caller can modify it. `words` must be the root or another dirty node.
   */
  change(words: Uint32Array, at: number): Uint32Array {
    return this.#changed.get(words[at]!) ?? this.#asChanged(words[at]!, this.read(words, at));
  }

  /**
   * Allocates an empty Merkle tree node, leaf or inner like the node `like`, and writes its number
   * into the parent's link at `words[at]`.
   */
  create(words: Uint32Array, at: number, like: Uint32Array): Uint32Array {
    const { root } = this;
    let number = root[RootWord.free]!;
    // Fill the table's last page before using the free list, because most commits write that page
    // anyway.
    if (number !== 0 && (root[RootWord.lastNumber]! + 1) % NODES_A_PAGE === 0)
      root.set(this.read(root, RootWord.free).subarray(0, LINK_WORDS), RootWord.free);
    else {
      number = ++root[RootWord.lastNumber]!;
      prepared(this.#database, ADD).run(number);
    }
    const node = new Uint32Array(NODE_WORDS);
    node.set(like.subarray(0, NodeWord.count));
    words[at] = number;
    return this.#asChanged(number, node);
  }

  /**
   * Puts a Merkle tree node on the free list. It must already be marked dirty, and the caller must
   * remove the link to it.
   */
  free(number: number): void {
    const node = new Uint32Array(NODE_WORDS);
    node.set(this.root.subarray(RootWord.free, RootWord.free + LINK_WORDS));
    this.root.set([number, this.#write(number, node)], RootWord.free);
  }

  /** Writes all dirty nodes, from the leaves up to the root. */
  save(): void {
    if (!this.#hasChanged) return;
    const { root } = this;
    for (let at = RootWord.trees; this.#changed.size > 0 && at < NODE_WORDS; at += LINK_WORDS)
      this.#saveBelow(root, at);
    root[RootWord.checksum] = hashWords(root, 1, NODE_WORDS - 1);
    this.#write(0, root);
    this.#hasChanged = false;
  }

  #saveBelow(words: Uint32Array, at: number): void {
    const node = this.#changed.get(words[at]!);
    if (node === undefined) return;
    const links = node[NodeWord.isInner] ? node[NodeWord.count]! : 0;
    for (let i = 0; i < links; i++) this.#saveBelow(node, linkAt(node, i));
    words[at + 1] = this.#write(words[at]!, node);
  }

  /** Writes a node to SQLite, and returns its checksum. */
  #write(number: number, node: Uint32Array): number {
    const checksum = hashWords(node, 0, NODE_WORDS);
    if (prepared(this.#database, WRITE).run(node, number).changes !== 1)
      throw this.#corrupt(number);
    this.#changed.delete(number);
    this.#cache(number, checksum, node);
    return checksum;
  }

  #asChanged(number: number, node: Uint32Array): Uint32Array {
    this.#cached.delete(number);
    this.#changed.set(number, node);
    this.#hasChanged = true;
    return node;
  }

  #cache(number: number, checksum: number, node: Uint32Array): void {
    if (this.#cached.size >= CACHED_NODES_MAX) this.#cached.clear();
    this.#cached.set(number, { checksum, node });
  }

  #corrupt(number: number): BooksCorruption {
    const text = `node ${number} is missing, or fails its checksum`;
    return new BooksCorruption(this.#database.name, 'checksum_node', text);
  }
}

export function entryAt(node: Uint32Array, entry: number): number {
  return NodeWord.entries + entry * node[NodeWord.entryWords]!;
}

export function linkAt(node: Uint32Array, entry: number): number {
  return entryAt(node, entry + 1) - LINK_WORDS;
}

function nodeOf(stored: unknown): Uint32Array | null {
  return stored instanceof Uint8Array && stored.length === 4 * NODE_WORDS ? wordsOf(stored) : null;
}
