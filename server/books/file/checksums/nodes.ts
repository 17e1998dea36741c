import type { Database } from 'better-sqlite3';
import { wordsOf } from '../../../../ledger/words.ts';
import { BooksDamage } from './damage.ts';
import { hashWords } from './hash.ts';
import { prepared } from './prepared.ts';

/**
 * Row 0 is the root, and the top nodes of the trees follow it. Each other row is a node of a tree
 * or a free one. Rows keep their size and are never deleted, so an erased note leaves no checksum
 * behind (file/note-tables.ts).
 */
export const NODE_TABLE = `
  CREATE TABLE checksum_node (number INTEGER PRIMARY KEY, words BLOB NOT NULL) STRICT;
`;

const NODES_A_PAGE = 8;
export const NODE_WORDS = 252;
/** A link has the number of a node and its checksum. Number 0 leads nowhere. */
export const LINK_WORDS = 2;
/** Each entry of an inner node ends with a link. A free node has only the link to the next one. */
export const NodeWord = { isInner: 0, entryWords: 1, count: 2, entries: 3 } as const;
/** The root has the checksum of its other words, and links to the free nodes and to each tree. */
export const RootWord = { checksum: 0, lastNumber: 1, free: 2, trees: 4 } as const;

/** A connection keeps at most this many nodes that it has read, which take 2 MiB. */
const CACHED_NODES_MAX = 2_048;
const READ = 'SELECT words FROM checksum_node WHERE number = ?';
const ADD = `INSERT INTO checksum_node VALUES (?, zeroblob(${4 * NODE_WORDS}))`;
const WRITE = 'UPDATE checksum_node SET words = ? WHERE number = ?';

/**
 * Stores the nodes of all trees. A node is reached only by a link, which has its checksum, so one
 * that is lost, stale or misplaced shows. A link is given as the words that have it, and its place.
 */
export class Nodes {
  root: Uint32Array = new Uint32Array(NODE_WORDS);
  readonly #database: Database;
  readonly #cached = new Map<number, { readonly checksum: number; readonly node: Uint32Array }>();
  /** The links to these nodes get their checksums with `save`. */
  readonly #changed = new Map<number, Uint32Array>();
  #hasChanged = false;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Begins anew with so many empty trees. */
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

  /** Goes on from this value of row 0, and forgets all changes that were not saved. */
  open(stored: unknown): void {
    const root = nodeOf(stored);
    if (root === null || root[RootWord.checksum] !== hashWords(root, 1, NODE_WORDS - 1))
      throw this.#damage(0);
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
    if (node === null || hashWords(node, 0, NODE_WORDS) !== checksum) throw this.#damage(number);
    this.#cache(number, checksum, node);
    return node;
  }

  /** Gives a node for the caller to change. The link must be in the root, or in such a node. */
  change(words: Uint32Array, at: number): Uint32Array {
    return this.#changed.get(words[at]!) ?? this.#asChanged(words[at]!, this.read(words, at));
  }

  /** Makes an empty node of the same kind as another, and writes the link to it. */
  create(words: Uint32Array, at: number, like: Uint32Array): Uint32Array {
    const { root } = this;
    let number = root[RootWord.free]!;
    // The last page is filled first, because most commits write it anyway.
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

  /** The node must have been changed, and the caller must drop the link to it. */
  free(number: number): void {
    const node = new Uint32Array(NODE_WORDS);
    node.set(this.root.subarray(RootWord.free, RootWord.free + LINK_WORDS));
    this.root.set([number, this.#write(number, node)], RootWord.free);
  }

  /** Writes all that has changed, from the leaves up to the root. */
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

  /** Gives the node's checksum. */
  #write(number: number, node: Uint32Array): number {
    const checksum = hashWords(node, 0, NODE_WORDS);
    if (prepared(this.#database, WRITE).run(node, number).changes !== 1) throw this.#damage(number);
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

  #damage(number: number): BooksDamage {
    const text = `node ${number} is missing, or fails its checksum`;
    return new BooksDamage(this.#database.name, 'checksum_node', text);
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
