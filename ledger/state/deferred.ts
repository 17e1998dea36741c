import { blockingIn } from '../block.ts';
import { addToTally, hintOf, TALLY_WORDS } from '../earlier.ts';
import { type AccountHandle, NO_ACCOUNT } from '../handle.ts';
import { TransferWord } from '../layout.ts';
import { resolves } from '../row-kind.ts';
import type { AccountStore } from './account-store.ts';

const W = TransferWord;

/**
 * The transfers of the sub-batch in hand that their gateway will send again. Later ones must not
 * overtake them where the order matters. The gateway has no hints for these (earlier.ts), for it expects
 * a sub-batch to be applied in order.
 */
export class Deferred {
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

  /** The transfer has the id of a deferred one, or resolves one, or the same pending transfer. */
  sharesId(record: Uint32Array, at: number): boolean {
    if (this.isEmpty) return false;
    if (this.#ids.has(keyOf(record, at + W.id))) return true;
    return resolves(record, at) && this.#ids.has(keyOf(record, at + W.pendingId));
  }

  hintOf(handle: AccountHandle): number {
    const tally = this.isEmpty ? undefined : this.#tallies.get(handle);
    return tally === undefined ? 0 : hintOf(tally, 0);
  }
}

function keyOf(words: Uint32Array, at: number): string {
  return `${words[at]},${words[at + 1]},${words[at + 2]},${words[at + 3]}`;
}
