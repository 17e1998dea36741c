import { BLOCKED } from '../block.ts';
import { flagsOf, hasAny } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { invariant } from '../invariant.ts';
import { AccountFlag, TRANSFER_ROW_WORDS, TransferFlag, TransferWord } from '../layout.ts';
import { type AccountStore, accountFlagsAt, setAccountFlags } from './account-store.ts';

/**
 * The freezes (blocks) in force on one account: the pending transfers that represent them, by id,
 * and how many stop debits, stop credits or freeze an amount.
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
 * The account freezes (blocks) in force in this unit. Each is an unresolved pending transfer, and
 * is stored and reloaded as such. The accounts' freeze flags are derived from them, and never
 * stored. Accounts without a freeze take no memory here.
 */
export class Blocks {
  readonly #accounts: AccountStore;
  readonly #active = new Map<AccountHandle, AccountBlocks>();
  /**
   * The freezes set or lifted by the current atomic chain of linked transfers, so that they can be
   * rolled back.
   */
  readonly #undoLog: Change[] = [];

  constructor(accounts: AccountStore) {
    this.#accounts = accounts;
  }

  /**
   * Returns the account's freezes in any order, each as the stored pending transfer that represents
   * it. Read-only.
   */
  of(handle: AccountHandle): Uint32Array[] {
    return [...(this.#active.get(handle)?.rows.values() ?? [])];
  }

  /**
   * Sets (`sign` 1) or lifts (-1) the account freeze that the stored transfer at `at` represents,
   * and returns its account. `isInChain`: the transfer is in an atomic linked chain, so the change
   * is logged for rollback.
   */
  change(rows: Uint32Array, at: number, sign: 1 | -1, isInChain: boolean): AccountHandle {
    const row = rows.slice(at, at + TRANSFER_ROW_WORDS);
    const handle = this.#accounts.find(row, TransferWord.debitAccountId);
    invariant(handle >= 0, 'a block has lost its account');
    this.#apply({ handle, row, sign });
    if (isInChain) this.#undoLog.push({ handle, row, sign });
    return handle;
  }

  undo(): void {
    for (let last = this.#undoLog.pop(); last !== undefined; last = this.#undoLog.pop()) {
      this.#apply({ ...last, sign: last.sign === 1 ? -1 : 1 });
    }
  }

  /**
   * Clears the undo log when a new atomic chain of linked transfers begins, so that its rollback
   * leaves earlier freezes alone.
   */
  clearUndo(): void {
    if (this.#undoLog.length > 0) this.#undoLog.length = 0;
  }

  #apply({ handle, row, sign }: Change): void {
    const active = this.#active.get(handle) ?? {
      rows: new Map(),
      debits: 0,
      credits: 0,
      amounts: 0,
    };
    const id = row.subarray(TransferWord.id, TransferWord.id + 4).join();
    invariant(
      active.rows.has(id) === (sign === -1),
      'a block is set twice, or lifted while not set',
    );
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
