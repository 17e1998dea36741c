import { blockingIn } from '../block.ts';
import { addToTally, hintOf, TALLY_WORDS } from '../dependencies.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { TransferWord } from '../layout.ts';
import { resolves } from '../row-kind.ts';
import type { AccountStore } from './account-store.ts';

const W = TransferWord;

/**
 * The transfers of the current batch that were not applied because they must wait, and that their
 * sender will retry. A batch must behave as if applied in order, so its later transfers wait too if
 * overtaking these could change a result.
 */
export class DeferredTransfers {
  isEmpty = true;
  readonly #tallies = new Map<AccountHandle, Int32Array>();
  readonly #ids = new Set<string>();

  clear(): void {
    if (this.isEmpty) return;
    this.#tallies.clear();
    this.#ids.clear();
    this.isEmpty = true;
  }

  add(
    { accounts, ruleVersion }: { readonly accounts: AccountStore; readonly ruleVersion: number },
    record: Uint32Array,
    at: number,
  ): void {
    this.isEmpty = false;
    this.#ids.add(keyOf(record, at + W.id));
    if (resolves(record, at)) this.#ids.add(keyOf(record, at + W.pendingId));
    for (const isDebit of [true, false]) {
      const handle = accounts.find(record, at + (isDebit ? W.debitAccountId : W.creditAccountId));
      if (handle === NO_ACCOUNT) continue;
      const tally = this.#tallies.get(handle) ?? new Int32Array(TALLY_WORDS);
      addToTally(tally, 0, record, at, isDebit, blockingIn(ruleVersion));
      this.#tallies.set(handle, tally);
    }
  }

  /**
   * Whether the transfer at `at` must wait for an earlier one of its batch that will be retried,
   * because they have an id in common: their own, or that of a pending transfer that they post or
   * void.
   */
  sharesId(record: Uint32Array, at: number): boolean {
    if (this.isEmpty) return false;
    if (this.#ids.has(keyOf(record, at + W.id))) return true;
    return resolves(record, at) && this.#ids.has(keyOf(record, at + W.pendingId));
  }

  /**
   * Returns packed upper bounds (a hint) on what the batch's earlier transfers that will be retried
   * may still debit or credit to the account. 0: nothing.
   */
  hintOf(handle: AccountHandle): number {
    const tally = this.isEmpty ? undefined : this.#tallies.get(handle);
    return tally === undefined ? 0 : hintOf(tally, 0);
  }
}

function keyOf(words: Uint32Array, at: number): string {
  return `${words[at]},${words[at + 1]},${words[at + 2]},${words[at + 3]}`;
}
