import { HASH_BYTES, SEALED_ACCOUNT_WORDS } from '../audit-layout.ts';
import { copyWords } from '../words.ts';
import { type AccountStates, copyState } from './account-states.ts';
import { type NodeRow, ROW_NODES } from './changing-tree.ts';
import { HASHER_START, type Hasher, LEAF, NODE } from './hasher.ts';
import type { NodePages } from './node-pages.ts';
import { addSums, SUM_NODE_WORDS, SumNodeWord, writeAccountSums } from './sum-node.ts';

const SUM_NODE = 3;
const HASH_WORDS = HASH_BYTES / 4;

// Word offsets in the hasher's memory: the current states, the hashes of states or of pairs, and
// the buffer of nodes.
const STATES = HASHER_START / 4;
const HASHES = STATES + ROW_NODES * SEALED_ACCOUNT_WORDS;
const ROW = HASHES + ROW_NODES * HASH_WORDS;

/** Computes batches of nodes for the Merkle tree over the states of all accounts. */
export class AccountRow implements NodeRow {
  readonly nodeWords = HASH_WORDS;
  readonly words: Uint32Array;
  readonly start = ROW;
  readonly #states: AccountStates;
  readonly #hasher: Hasher;

  constructor(states: AccountStates, hasher: Hasher) {
    this.words = hasher.words;
    this.#states = states;
    this.#hasher = hasher;
  }

  pickLeaves(first: number, count: number, index: number): void {
    const states = this.#states;
    for (let i = 0; i < count; i += 1) {
      const to = STATES + (index + i) * SEALED_ACCOUNT_WORDS;
      copyState(states.pageOf(first + i), states.offsetOf(first + i), this.words, to);
    }
  }

  writeLeaves(count: number): void {
    this.#hasher.hash(LEAF, SEALED_ACCOUNT_WORDS * 4, STATES * 4, ROW * 4, count);
  }

  joinPairs(pairs: number): void {
    this.#hasher.hash(NODE, 2 * HASH_BYTES, ROW * 4, ROW * 4, pairs);
  }
}

/**
 * Computes batches of nodes for a Merkle sum tree, whose nodes also carry the totals of the
 * accounts below them.
 */
export class SumRow implements NodeRow {
  readonly nodeWords = SUM_NODE_WORDS;
  readonly words: Uint32Array;
  readonly start = ROW;
  readonly #states: AccountStates;
  readonly #members: NodePages;
  readonly #hasher: Hasher;

  /** `members` has the numbers of the accounts that are the tree's leaves. */
  constructor(states: AccountStates, members: NodePages, hasher: Hasher) {
    this.words = hasher.words;
    this.#states = states;
    this.#members = members;
    this.#hasher = hasher;
  }

  pickLeaves(first: number, count: number, index: number): void {
    const { words } = this;
    const states = this.#states;
    const members = this.#members.pageOf(first);
    const at = this.#members.offsetOf(first);
    for (let i = 0; i < count; i += 1) {
      const account = members[at + i]!;
      const to = STATES + (index + i) * SEALED_ACCOUNT_WORDS;
      copyState(states.pageOf(account), states.offsetOf(account), words, to);
    }
  }

  writeLeaves(count: number): void {
    const { words } = this;
    this.#hasher.hash(LEAF, SEALED_ACCOUNT_WORDS * 4, STATES * 4, HASHES * 4, count);
    for (let i = 0; i < count; i += 1) {
      const node = ROW + i * SUM_NODE_WORDS;
      copyWords(words, HASHES + i * HASH_WORDS, words, node, HASH_WORDS);
      writeAccountSums(words, STATES + i * SEALED_ACCOUNT_WORDS, words, node);
    }
  }

  joinPairs(pairs: number): void {
    const { words } = this;
    this.#hasher.hash(SUM_NODE, 2 * SUM_NODE_WORDS * 4, ROW * 4, HASHES * 4, pairs);
    for (let i = 0; i < pairs; i += 1) {
      const left = ROW + 2 * i * SUM_NODE_WORDS;
      const node = ROW + i * SUM_NODE_WORDS;
      copyWords(words, HASHES + i * HASH_WORDS, words, node, HASH_WORDS);
      const sums = SumNodeWord.accounts;
      copyWords(words, left + sums, words, node + sums, SUM_NODE_WORDS - sums);
      addSums(words, node, words, left + SUM_NODE_WORDS);
    }
  }
}
