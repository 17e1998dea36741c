import { SEALED_ACCOUNT_WORDS, SealedAccountWord } from '../audit-layout.ts';
import { bytesOf } from '../words.ts';
import { leafHash } from './hash.ts';
import { MemoryHashes } from './memory-hashes.ts';
import { joinSumNodes, SUM_NODE_WORDS, sumNodeOf } from './sum-node.ts';
import { addLeaves, multiproof } from './tree.ts';

/**
 * The balance totals of a group of accounts in one ledger. A group is either all accounts with the
 * same account code, or the internal clearing accounts that represent one other unit (shard).
 */
export interface AccountGroup {
  readonly ledger: number;
  /**
   * The account code (the account's type) in the low 16 bits. For clearing accounts, the high 16
   * have the number of the unit that they represent, and otherwise 0.
   */
  readonly codeAndUnit: number;
  /**
   * The root of the group's Merkle sum tree (SUM_NODE_WORDS), which contains the group's totals.
   */
  readonly node: Uint32Array;
}

/**
 * Rebuilds the Merkle trees over account balances and over totals for one balance snapshot (seal),
 * to prove balances and totals against the roots in its audit record. Takes 33 bytes of memory per
 * account.
 */
export class SealedStates {
  readonly #accounts = new MemoryHashes();
  readonly #groupTrees = new Map<string, GroupTree>();
  #groups: readonly AccountGroup[] | null = null;
  #groupHashes = new MemoryHashes();
  #count = 0;

  /**
   * `chunks` has the packed states of all accounts (SEALED_ACCOUNT_WORDS each), in order of
   * creation.
   */
  constructor(chunks: Iterable<Uint32Array>) {
    for (const states of chunks) {
      for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS) {
        this.#add(states.subarray(at, at + SEALED_ACCOUNT_WORDS));
      }
    }
    const groups = [...this.#groupTrees.values()].map((tree) => tree.group());
    this.#groups = groups.sort((a, b) => a.ledger - b.ledger || a.codeAndUnit - b.codeAndUnit);
    for (const [i, group] of this.#groups.entries()) {
      addLeaves(this.#groupHashes, i, leafHash(groupEntry(group)));
    }
  }

  /**
   * The balance totals of each group of accounts that share a ledger, an account code and, for
   * clearing accounts, the unit that they represent. Sorted by ledger, that unit and code.
   */
  get groups(): readonly AccountGroup[] {
    return this.#groups!;
  }

  /** Returns the Merkle multiproof for the states of the accounts with these numbers. */
  proveAccounts(accounts: Uint32Array): Uint8Array[] {
    return [...multiproof(this.#accounts, accounts, this.#count)];
  }

  /**
   * Returns the Merkle multiproof for the balance totals (by ledger and account code) at these
   * indices of `groups`.
   */
  proveGroups(indices: Uint32Array): Uint8Array[] {
    return [...multiproof(this.#groupHashes, indices, this.groups.length)];
  }

  #add(state: Uint32Array): void {
    const hash = leafHash(bytesOf(state));
    addLeaves(this.#accounts, this.#count, hash);
    this.#count += 1;
    const ledger = state[SealedAccountWord.ledger]!;
    const codeAndUnit = state[SealedAccountWord.codeAndUnit]!;
    const key = `${ledger}/${codeAndUnit}`;
    const tree = this.#groupTrees.get(key) ?? new GroupTree(ledger, codeAndUnit);
    this.#groupTrees.set(key, tree);
    tree.add(sumNodeOf(state, hash));
  }
}

/**
 * Encodes the balance totals of one ledger and account code as a leaf entry of the Merkle tree over
 * all such totals.
 */
export function groupEntry({ ledger, codeAndUnit, node }: AccountGroup): Uint8Array {
  const entry = new Uint32Array(2 + SUM_NODE_WORDS);
  entry[0] = ledger;
  entry[1] = codeAndUnit;
  entry.set(node, 2);
  return bytesOf(entry);
}

/**
 * Computes the root of the Merkle sum tree over the accounts of one ledger and account code
 * incrementally, keeping only the complete subtrees on its right edge.
 */
class GroupTree {
  readonly #ledger: number;
  readonly #codeAndUnit: number;
  /** Roots of the complete subtrees, largest first. Each is at least twice as large as the next. */
  readonly #complete: { readonly size: number; readonly node: Uint32Array }[] = [];

  constructor(ledger: number, codeAndUnit: number) {
    this.#ledger = ledger;
    this.#codeAndUnit = codeAndUnit;
  }

  add(leaf: Uint32Array): void {
    let last = { size: 1, node: leaf };
    while (this.#complete.at(-1)?.size === last.size) {
      const left = this.#complete.pop()!;
      last = { size: last.size * 2, node: joinSumNodes(left.node, last.node) };
    }
    this.#complete.push(last);
  }

  group(): AccountGroup {
    const nodes = this.#complete.map(({ node }) => node);
    const node = nodes.reduceRight((right, left) => joinSumNodes(left, right));
    return { ledger: this.#ledger, codeAndUnit: this.#codeAndUnit, node };
  }
}
