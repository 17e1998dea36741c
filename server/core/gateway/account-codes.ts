import { type CutAdjustment, u128At } from '../../../ledger/books/settle-cut.ts';
import { codeOf } from '../../../ledger/fields.ts';
import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { u128Words } from '../../../ledger/u128.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import type { SentRequest } from '../peers/router.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';

type Account = Pick<CutAdjustment, 'unit' | 'accountId'>;
type Done = (codeOf: (account: Account) => number | undefined) => void;

/**
 * Looks up the codes of the accounts with cross-unit transfers in flight, so that a trial balance
 * can add those amounts to the right totals. Codes never change, so current records will do. Each
 * account is read in the unit given with it, because an account sharded over all units may not
 * exist in the others yet. Without accounts, `done` is called at once.
 */
export class CodeLookup implements RequestHandle {
  readonly #context: GatewayContext;
  readonly #done: Done;
  readonly #codes = new Map<bigint, number>();
  /** The lookup in flight for each unit that has ids left. A unit gets one batch at a time. */
  readonly #sent = new Map<number, SentRequest>();

  constructor(context: GatewayContext, accounts: readonly Account[], done: Done) {
    this.#context = context;
    this.#done = done;
    for (const [unit, own] of Map.groupBy(accounts, (account) => account.unit)) {
      this.#lookUp(unit, [...new Set(own.map(({ accountId }) => accountId))]);
    }
    this.#endIfAnswered();
  }

  cancel(): void {
    for (const sent of this.#sent.values()) sent.cancel();
  }

  #lookUp(unit: number, left: bigint[]): void {
    const ids = Uint32Array.from(left.splice(0, READ_ROWS_MAX).flatMap(u128Words));
    const answered = (_outcome: number, records: Uint32Array) => {
      for (let at = 0; at < records.length; at += RECORD_WORDS) {
        this.#codes.set(u128At(records, at + AccountWord.id), codeOf(records, at));
      }
      if (left.length > 0) this.#lookUp(unit, left);
      else this.#sent.delete(unit);
      this.#endIfAnswered();
    };
    const { router } = this.#context;
    this.#sent.set(unit, router.request(unit, RequestKind.lookupAccounts, ids, answered));
  }

  #endIfAnswered(): void {
    if (this.#sent.size === 0) this.#done(({ accountId }) => this.#codes.get(accountId));
  }
}
