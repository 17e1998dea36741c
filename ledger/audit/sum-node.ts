import { SealedAccountWord } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { BALANCES_WORDS } from '../layout.ts';
import { copy } from '../u128.ts';
import { bytesOf } from '../words.ts';
import { sha256 } from './hash.ts';

/**
 * Size of a node of a Merkle sum tree: a hash, and the count and balance totals of the accounts
 * below it. A parent's hash covers its children's totals.
 */
export const SUM_NODE_WORDS = 30;
export const SumNodeWord = {
  hash: 0,
  accounts: 8,
  /**
   * The totals of pending and posted debits, then of pending and posted credits, each a u160. They
   * are wider than a balance, because a sum over many accounts can exceed 128 bits. The count and
   * totals are laid out as in the state machine's totals (`TotalRowWord`).
   */
  sums: 10,
} as const;
const COLUMNS = 4;
const COLUMN_WORDS = BALANCES_WORDS / COLUMNS;
const SUM_WORDS = 5;
const SUM_NODE = Uint8Array.of(3);

/** Returns the sum tree's leaf node for one account, from its state and the state's leaf hash. */
export function sumNodeOf(state: Uint32Array, leafHash: Uint8Array): Uint32Array {
  const node = new Uint32Array(SUM_NODE_WORDS);
  bytesOf(node).set(leafHash);
  writeAccountSums(state, 0, node, 0);
  return node;
}

/**
 * Writes the count (1) and the balances of an account's leaf node in a sum tree, but not its hash.
 */
export function writeAccountSums(
  states: Uint32Array,
  state: number,
  nodes: Uint32Array,
  node: number,
): void {
  nodes[node + SumNodeWord.accounts] = 1;
  nodes[node + SumNodeWord.accounts + 1] = 0;
  for (let column = 0; column < COLUMNS; column += 1) {
    const from = state + SealedAccountWord.balances + column * COLUMN_WORDS;
    const to = node + SumNodeWord.sums + column * SUM_WORDS;
    copy(states, from, nodes, to);
    nodes[to + COLUMN_WORDS] = 0;
  }
}

export function joinSumNodes(left: Uint32Array, right: Uint32Array): Uint32Array {
  const node = new Uint32Array(SUM_NODE_WORDS);
  bytesOf(node).set(sha256(SUM_NODE, bytesOf(left), bytesOf(right)));
  node.set(left.subarray(SumNodeWord.accounts), SumNodeWord.accounts);
  addSums(node, 0, right, 0);
  return node;
}

/**
 * Adds the account count and balance totals of the sum tree node at `added[addedNode]` to the node
 * at `nodes[node]`.
 */
export function addSums(
  nodes: Uint32Array,
  node: number,
  added: Uint32Array,
  addedNode: number,
): void {
  addNumber(nodes, node + SumNodeWord.accounts, added, addedNode + SumNodeWord.accounts, 2);
  for (let column = 0; column < COLUMNS; column += 1) {
    const at = SumNodeWord.sums + column * SUM_WORDS;
    addNumber(nodes, node + at, added, addedNode + at, SUM_WORDS);
  }
}

function addNumber(
  sums: Uint32Array,
  at: number,
  added: Uint32Array,
  addedAt: number,
  words: number,
): void {
  let carry = 0;
  for (let word = 0; word < words; word += 1) {
    const sum = sums[at + word]! + added[addedAt + word]! + carry;
    sums[at + word] = sum;
    carry = sum > 0xffff_ffff ? 1 : 0;
  }
  // An overflow would otherwise go undetected.
  invariant(carry === 0, 'a total overflows 160 bits');
}
