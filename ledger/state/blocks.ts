import { BLOCKED } from '../block.ts';
import { flagsOf, hasAny } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { AccountFlag, TRANSFER_ROW_WORDS, TransferFlag, TransferWord } from '../layout.ts';
import { type AccountStore, accountFlagsAt, setAccountFlags } from './account-store.ts';

/**
 * The blocks (freezes) in force on one account: their transfer rows by id, and how many stop
 * debits, stop credits or freeze an amount.
 */
interface AccountBlocks {
  readonly rows: Map<string, Uint32Array>;
  debits: number;
  credits: number;
  amounts: number;
}

interface Change {
  readonly handle: AccountHandle;
  readonly row: Uint32Array;
  readonly sign: 1 | -1;
}

const { debitsBlocked, creditsBlocked, amountBlocked } = AccountFlag;

/**
 * The account blocks (freezes) in force in this unit. Each is an unresolved pending transfer, and
 * is stored and reloaded as such. The accounts' blocked flags are derived from them, and never
 * stored. Accounts without a block take no memory here.
 */
export class Blocks {
  readonly #accounts: AccountStore;
  readonly #active = new Map<AccountHandle, AccountBlocks>();
  /** Undo log: the changes made by the current chain of linked events. */
  readonly #journal: Change[] = [];

  constructor(accounts: AccountStore) {
    this.#accounts = accounts;
  }

  /** Returns the transfer rows of the account's blocks (freezes), in any order. Read-only. */
  of(handle: AccountHandle): Uint32Array[] {
    return [...(this.#active.get(handle)?.rows.values() ?? [])];
  }

  /**
   * Adds (`sign` 1) or removes (-1) the block (freeze) in the transfer row at `at`, and returns its
   * account. With `isInChain`, `undo` can revert the change.
   */
  change(rows: Uint32Array, at: number, sign: 1 | -1, isInChain: boolean): AccountHandle {
    const row = rows.slice(at, at + TRANSFER_ROW_WORDS);
    const handle = this.#accounts.find(row, TransferWord.debitAccountId);
    invariant(handle >= 0, 'a block has lost its account');
    this.#apply({ handle, row, sign });
    if (isInChain) this.#journal.push({ handle, row, sign });
    return handle;
  }

  undo(): void {
    for (let last = this.#journal.pop(); last !== undefined; last = this.#journal.pop()) {
      this.#apply({ ...last, sign: last.sign === 1 ? -1 : 1 });
    }
  }

  /**
   * Makes the previous chain's changes permanent by clearing the undo log. Called when a chain
   * begins.
   */
  keep(): void {
    if (this.#journal.length > 0) this.#journal.length = 0;
  }

  #apply({ handle, row, sign }: Change): void {
    const active = this.#active.get(handle) ?? {
      rows: new Map(),
      debits: 0,
      credits: 0,
      amounts: 0,
    };
    const id = row.subarray(TransferWord.id, TransferWord.id + 4).join();
    invariant(active.rows.has(id) === (sign === -1), 'a block is set twice, or lifted unset');
    if (sign === 1) active.rows.set(id, row);
    else active.rows.delete(id);
    const flags = flagsOf(row);
    if (hasAny(flags, TransferFlag.blockingDebit)) active.debits += sign;
    if (hasAny(flags, TransferFlag.blockingCredit)) active.credits += sign;
    if (hasAny(flags, TransferFlag.blockingAmount)) active.amounts += sign;
    if (active.rows.size === 0) this.#active.delete(handle);
    else this.#active.set(handle, active);

    const blocked =
      (active.debits && debitsBlocked) |
      (active.credits && creditsBlocked) |
      (active.amounts && amountBlocked);
    const page = this.#accounts.pageOf(handle);
    const at = this.#accounts.offsetOf(handle);
    setAccountFlags(page, at, (accountFlagsAt(page, at) & ~BLOCKED) | blocked);
  }
}
