import { SealedAccountWord } from '../audit-layout.ts';
import { invariant } from '../invariant.ts';
import { bytesOf } from '../words.ts';
import type { AccountStates } from './account-states.ts';
import { ChangingTree } from './changing-tree.ts';
import { emptyRoot, leafHash } from './hash.ts';
import type { Hasher } from './hasher.ts';
import { MemoryHashes } from './memory-hashes.ts';
import { NodePages } from './node-pages.ts';
import { SUBTREE_STATES } from './seal-state.ts';
import { type AccountGroup, groupEntry } from './sealed-states.ts';
import { AccountRow, SumRow } from './state-rows.ts';
import { addLeaves, rootAt } from './tree.ts';

/**
 * The Merkle trees whose roots go into the audit record of a balance snapshot (seal): one over all
 * account states, and a sum tree for each ledger and account code. They are updated incrementally
 * from one snapshot to the next.
 */
export class StateTrees {
  readonly #states: AccountStates;
  readonly #hasher: Hasher;
  readonly #accounts: ChangingTree;
  /**
   * One Merkle sum tree of balances for each group of accounts. The outer key is the ledger. The
   * inner key is the account code, which for a clearing account is combined with the other unit
   * (shard) that it represents.
   */
  readonly #groups = new Map<number, Map<number, GroupTree>>();
  /** The number of accounts in the trees. */
  #size = 0;

  constructor(states: AccountStates, hasher: Hasher) {
    this.#states = states;
    this.#hasher = hasher;
    this.#accounts = new ChangingTree(new AccountRow(states, hasher));
  }

  get bytes(): number {
    return this.#allGroups().reduce((bytes, group) => bytes + group.bytes, this.#accounts.bytes);
  }

  /**
   * Rehashes the new or changed accounts, whose numbers must ascend. The list may be split over
   * several calls, and the roots are valid after the last.
   */
  update(changed: Uint32Array): void {
    if (changed.length === 0) return;
    this.#size = Math.max(this.#size, changed.at(-1)! + 1);
    this.#accounts.update(this.#size, changed);
    const touched = new Set<GroupTree>();
    let group: GroupTree | null = null;
    for (let i = 0; i < changed.length; i += 1) {
      const account = changed[i]!;
      const page = this.#states.pageOf(account);
      const at = this.#states.offsetOf(account);
      const ledger = page[at + SealedAccountWord.ledger]!;
      const codeAndUnit = page[at + SealedAccountWord.codeAndUnit]!;
      if (group === null || group.ledger !== ledger || group.codeAndUnit !== codeAndUnit) {
        group = this.#groupOf(ledger, codeAndUnit);
        touched.add(group);
      }
      group.markChanged(account);
    }
    for (const tree of touched) tree.update();
  }

  accountsRoot(): Uint8Array {
    invariant(this.#size === this.#states.count, 'a new account is missing in the trees');
    return this.#size === 0 ? emptyRoot() : bytesOf(this.#accounts.root());
  }

  stateRoots(): Uint8Array {
    return bytesOf(this.#accounts.subtrees(SUBTREE_STATES));
  }

  /**
   * Returns the balance totals of each group of accounts that share a ledger, an account code and,
   * for clearing accounts, the unit that they represent. Sorted by ledger, that unit and code.
   */
  groups(): AccountGroup[] {
    const groups = this.#allGroups().map((tree) => tree.group());
    return groups.sort((a, b) => a.ledger - b.ledger || a.codeAndUnit - b.codeAndUnit);
  }

  #allGroups(): GroupTree[] {
    return [...this.#groups.values()].flatMap((ofLedger) => [...ofLedger.values()]);
  }

  #groupOf(ledger: number, codeAndUnit: number): GroupTree {
    const existing = this.#groups.get(ledger)?.get(codeAndUnit);
    if (existing !== undefined) return existing;
    const tree = new GroupTree(ledger, codeAndUnit, this.#states, this.#hasher);
    const ofLedger = this.#groups.get(ledger) ?? new Map<number, GroupTree>();
    this.#groups.set(ledger, ofLedger.set(codeAndUnit, tree));
    return tree;
  }
}

/**
 * Returns the Merkle root over the balance totals by ledger and account code, in the given order.
 */
export function totalsRoot(groups: readonly AccountGroup[]): Uint8Array {
  const hashes = new MemoryHashes();
  for (const [i, group] of groups.entries()) addLeaves(hashes, i, leafHash(groupEntry(group)));
  return rootAt(hashes, groups.length);
}

/**
 * The Merkle sum tree over the accounts that share a ledger, an account code and, for clearing
 * accounts, the unit that they represent.
 */
class GroupTree {
  readonly ledger: number;
  readonly codeAndUnit: number;
  /** Numbers of the group's accounts, ascending. */
  readonly #members = new NodePages(1);
  readonly #tree: ChangingTree;
  /** Indexes in `#members` of the accounts that have changed since the last `update`, ascending. */
  #changed: number[] = [];

  constructor(ledger: number, codeAndUnit: number, states: AccountStates, hasher: Hasher) {
    this.ledger = ledger;
    this.codeAndUnit = codeAndUnit;
    this.#tree = new ChangingTree(new SumRow(states, this.#members, hasher));
  }

  get bytes(): number {
    return this.#members.bytes + this.#tree.bytes;
  }

  /**
   * Records that an account is new or has changed. Calls must come in ascending order of account
   * number.
   */
  markChanged(account: number): void {
    const members = this.#members;
    const index = this.#indexOf(account);
    if (index === members.count) {
      members.grow(index + 1);
      members.pageOf(index)[members.offsetOf(index)] = account;
    }
    this.#changed.push(index);
  }

  update(): void {
    this.#tree.update(this.#members.count, this.#changed);
    this.#changed = [];
  }

  group(): AccountGroup {
    return { ledger: this.ledger, codeAndUnit: this.codeAndUnit, node: this.#tree.root() };
  }

  /**
   * Returns the position of `account` in this tree's ascending list of account numbers, or the
   * position at which it would be inserted.
   */
  #indexOf(account: number): number {
    const members = this.#members;
    let from = (this.#changed.at(-1) ?? -1) + 1;
    // Galloping search from the last change, because when many accounts have changed they are close
    // together.
    let end = from;
    for (let step = 1; end < members.count && this.#memberAt(end) < account; step *= 2) {
      from = end + 1;
      end = Math.min(end + step, members.count);
    }
    while (from < end) {
      const middle = from + ((end - from) >>> 1);
      if (this.#memberAt(middle) < account) from = middle + 1;
      else end = middle;
    }
    return from;
  }

  #memberAt(index: number): number {
    return this.#members.pageOf(index)[this.#members.offsetOf(index)]!;
  }
}
