import { blockingIn } from '../block.ts';
import { addToTally, hintOf, TALLY_WORDS } from '../dependencies.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { TransferWord } from '../layout.ts';
import { resolves } from '../row-kind.ts';
import type { AccountStore } from './account-store.ts';

const W = TransferWord;

/**
 * The transfers of the current sub-batch that had no effect and that the gateway will retry. Later
 * transfers must not overtake them where the order matters. The gateway's ordering hints don't
 * cover them, because it expects a sub-batch to be applied in order.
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
   * Whether the transfer at `at` must wait for a deferred one: its id, or the pending id that it
   * resolves, is a deferred transfer's id or pending id.
   */
  sharesId(record: Uint32Array, at: number): boolean {
    if (this.isEmpty) return false;
    if (this.#ids.has(keyOf(record, at + W.id))) return true;
    return resolves(record, at) && this.#ids.has(keyOf(record, at + W.pendingId));
  }

  /**
   * Returns the ordering hint that bounds what the deferred transfers may do to the account, or 0.
   */
  hintOf(handle: AccountHandle): number {
    const tally = this.isEmpty ? undefined : this.#tallies.get(handle);
    return tally === undefined ? 0 : hintOf(tally, 0);
  }
}

function keyOf(words: Uint32Array, at: number): string {
  return `${words[at]},${words[at + 1]},${words[at + 2]},${words[at + 3]}`;
}
