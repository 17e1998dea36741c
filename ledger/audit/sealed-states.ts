import { STATE_WORDS, StateWord } from '../audit-layout.ts';
import { leafHash } from './hash.ts';
import { MemoryHashes } from './memory-hashes.ts';
import { bytesOf, joinSumNodes, SUM_NODE_WORDS, sumNodeOf } from './sum-node.ts';
import { addLeaves, rootsBeside } from './tree.ts';

/** A group is the accounts of a ledger with one code, or one clearing account. */
export interface Group {
  readonly ledger: number;
  /** The code and unit are as in StateWord. */
  readonly codeAndUnit: number;
  /** The node has the group's totals, in SUM_NODE_WORDS. */
  readonly node: Uint32Array;
}

/**
 * All states of one seal are given in the order of their numbers, for proofs under its roots. They
 * take 33 bytes each.
 */
export class SealedStates {
  readonly #accounts = new MemoryHashes();
  readonly #groupTrees = new Map<string, GroupTree>();
  #groups: readonly Group[] | null = null;
  #groupHashes = new MemoryHashes();
  #count = 0;

  /** Each state has STATE_WORDS. */
  constructor(parts: Iterable<Uint32Array>) {
    for (const states of parts) {
      for (let at = 0; at < states.length; at += STATE_WORDS) {
        this.#add(states.subarray(at, at + STATE_WORDS));
      }
    }
    const groups = [...this.#groupTrees.values()].map((tree) => tree.group());
    this.#groups = groups.sort((a, b) => a.ledger - b.ledger || a.codeAndUnit - b.codeAndUnit);
    for (const [i, group] of this.#groups.entries()) {
      addLeaves(this.#groupHashes, i, leafHash(groupEntry(group)));
    }
  }

  /** Groups ascend by ledger, other unit and code. */
  get groups(): readonly Group[] {
    return this.#groups!;
  }

  /** Returns what proves the states of these accounts together (rootsBeside). */
  besideAccounts(accounts: Uint32Array): Uint8Array[] {
    return [...rootsBeside(this.#accounts, accounts, this.#count)];
  }

  /** Returns what proves the totals of these groups together (rootsBeside). */
  besideGroups(indices: Uint32Array): Uint8Array[] {
    return [...rootsBeside(this.#groupHashes, indices, this.groups.length)];
  }

  #add(state: Uint32Array): void {
    const hash = leafHash(bytesOf(state));
    addLeaves(this.#accounts, this.#count, hash);
    this.#count += 1;
    const ledger = state[StateWord.ledger]!;
    const codeAndUnit = state[StateWord.codeAndUnit]!;
    const key = `${ledger}/${codeAndUnit}`;
    const tree = this.#groupTrees.get(key) ?? new GroupTree(ledger, codeAndUnit);
    this.#groupTrees.set(key, tree);
    tree.add(sumNodeOf(state, hash));
  }
}

/** Makes the entry of a group in the tree over all of them. */
export function groupEntry({ ledger, codeAndUnit, node }: Group): Uint8Array {
  const entry = new Uint32Array(2 + SUM_NODE_WORDS);
  entry[0] = ledger;
  entry[1] = codeAndUnit;
  entry.set(node, 2);
  return bytesOf(entry);
}

/** Keeps only complete subtrees at the right end of a group's totals tree. */
class GroupTree {
  readonly #ledger: number;
  readonly #codeAndUnit: number;
  /** The largest subtree comes first, and each is at least twice as large as the next. */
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

  group(): Group {
    const nodes = this.#complete.map(({ node }) => node);
    const node = nodes.reduceRight((right, left) => joinSumNodes(left, right));
    return { ledger: this.#ledger, codeAndUnit: this.#codeAndUnit, node };
  }
}
