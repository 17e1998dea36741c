import { HASH_BYTES, SealedAccountWord } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import type { AccountStates } from './account-states.ts';
import { HASHER_BYTES, HASHER_START, type Hasher } from './hasher.ts';
import { LANES_MAX, LINK_WORDS, LinkWord } from './hasher-code.ts';
import { LEAF_HASHES_END } from './leaf-hashes.ts';

const CHAIN = 2;
const HASH_WORDS = HASH_BYTES / 4;
const LEAVES_MAX = 4_096;
/**
 * Maximum number of appends (links) to the accounts' hash chains in one batch. Each of the batch's
 * records has at most 2 postings, and each posting is one append.
 */
const LINKS_MAX = 2 * LEAVES_MAX;
/**
 * Capacity of the table of the accounts' hash chains that one batch extends. Chains are numbered
 * from 1, and idle SIMD lanes work on the dummy chain 0.
 */
const CHAINS_MAX = LINKS_MAX + 1;

// Word offsets in the hasher's memory: the leaf hashes; per chain its head, its account and the
// step after its last link; per step its links and their count.
const LEAVES = LEAF_HASHES_END / 4;
const HEADS = LEAVES + LEAVES_MAX * HASH_WORDS;
const ACCOUNTS = HEADS + CHAINS_MAX * HASH_WORDS;
const NEXT_STEPS = ACCOUNTS + CHAINS_MAX;
const LINKS = NEXT_STEPS + CHAINS_MAX;
const LINK_COUNTS = LINKS + LINKS_MAX * LANES_MAX * LINK_WORDS;
const END = LINK_COUNTS + LINKS_MAX;

/**
 * Maintains each account's hash chain over its postings. One SIMD step of the hasher extends
 * several chains, but they must be different chains, and consecutive records often hit the same
 * clearing account. So the links of thousands of records are scheduled first, each in the earliest
 * possible step.
 *
 * The schedule is kept in the hasher's memory: until `finish`, only `LeafHashes` may also use the
 * hasher.
 */
export class PostingChains {
  readonly #states: AccountStates;
  readonly #hasher: Hasher;
  readonly #words: Int32Array;
  #leaves = 0;
  #chains = 0;
  #steps = 0;
  /**
   * Appends to the accounts' hash chains are scheduled into steps, each of which hashes one append
   * per SIMD lane. This is the first step with a free lane. No later step is full either, because
   * every chain in a step also has an append in the step before.
   */
  #openStep = 0;

  constructor(states: AccountStates, hasher: Hasher) {
    invariant(END * 4 <= HASHER_START + HASHER_BYTES, 'the chains exceed the hasher memory');
    this.#states = states;
    this.#hasher = hasher;
    this.#words = new Int32Array(hasher.words.buffer);
  }

  /**
   * Buffers the leaf hashes of the next records (at most 256), and returns the buffer index of the
   * first. The indexes are valid until the next call.
   */
  addLeaves(hashes: Uint32Array): number {
    const count = hashes.length / HASH_WORDS;
    if (this.#leaves + count > LEAVES_MAX) this.finish();
    const first = this.#leaves;
    this.#hasher.words.set(hashes, LEAVES + first * HASH_WORDS);
    this.#leaves += count;
    return first;
  }

  /** Starts an account's hash chain with the leaf hash of the record that created the account. */
  begin(account: number, leaf: number): void {
    this.#setHead(account, LEAVES + leaf * HASH_WORDS);
  }

  add(account: number, leaf: number): void {
    const words = this.#words;
    const page = this.#states.pageOf(account);
    const head = this.#states.offsetOf(account) + SealedAccountWord.head;
    // While a head is in the hasher's memory, its first word in the account's state holds the
    // chain's number. A real hash may begin with such a number too, but that chain then belongs to
    // another account.
    let chain = page[head]! | 0;
    if (chain <= 0 || chain > this.#chains || words[ACCOUNTS + chain] !== account) {
      chain = ++this.#chains;
      copyHash(page, head, this.#hasher.words, HEADS + chain * HASH_WORDS);
      page[head] = chain;
      words[ACCOUNTS + chain] = account;
      words[NEXT_STEPS + chain] = 0;
    }
    const step = Math.max(this.#openStep, words[NEXT_STEPS + chain]!);
    let lane = 0;
    if (step === this.#steps) this.#steps += 1;
    else lane = words[LINK_COUNTS + step]!;
    this.#setLink(step, lane, chain, leaf);
    words[LINK_COUNTS + step] = lane + 1;
    words[NEXT_STEPS + chain] = step + 1;
    if (lane + 1 === this.#hasher.lanes) this.#openStep += 1;
  }

  /**
   * Computes all scheduled appends to the accounts' hash chains, and writes the new chain heads to
   * the account states.
   */
  finish(): void {
    const words = this.#words;
    // The trailing steps have 1 link each, when a hot account's chain outlasts all others.
    let shared = this.#steps;
    while (shared > 0 && words[LINK_COUNTS + shared - 1] === 1) shared -= 1;
    for (let step = this.#openStep; step < shared; step += 1) {
      for (let lane = words[LINK_COUNTS + step]!; lane < this.#hasher.lanes; lane += 1) {
        this.#setLink(step, lane, 0, 0);
      }
    }
    this.#hasher.link(CHAIN, LINKS * 4, shared);
    const single = LINKS + shared * this.#hasher.lanes * LINK_WORDS;
    this.#hasher.linkSingly(CHAIN, single * 4, this.#steps - shared);
    for (let chain = 1; chain <= this.#chains; chain += 1) {
      const account = words[ACCOUNTS + chain]!;
      this.#setHead(account, HEADS + chain * HASH_WORDS);
      this.#states.markChanged(account);
    }
    this.#leaves = 0;
    this.#chains = 0;
    this.#steps = 0;
    this.#openStep = 0;
  }

  #setLink(step: number, lane: number, chain: number, leaf: number): void {
    const link = LINKS + (step * this.#hasher.lanes + lane) * LINK_WORDS;
    this.#words[link + LinkWord.head] = (HEADS + chain * HASH_WORDS) * 4;
    this.#words[link + LinkWord.added] = (LEAVES + leaf * HASH_WORDS) * 4;
  }

  #setHead(account: number, from: number): void {
    const head = this.#states.offsetOf(account) + SealedAccountWord.head;
    copyHash(this.#hasher.words, from, this.#states.pageOf(account), head);
  }
}

/** Copies a 32-byte hash. Unrolled, because a loop takes 3 times as long. */
function copyHash(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
  to[toAt] = from[fromAt]!;
  to[toAt + 1] = from[fromAt + 1]!;
  to[toAt + 2] = from[fromAt + 2]!;
  to[toAt + 3] = from[fromAt + 3]!;
  to[toAt + 4] = from[fromAt + 4]!;
  to[toAt + 5] = from[fromAt + 5]!;
  to[toAt + 6] = from[fromAt + 6]!;
  to[toAt + 7] = from[fromAt + 7]!;
}
