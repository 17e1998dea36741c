import { AccountWord, RECORD_WORDS } from '../../../ledger/layout.ts';
import { idKey, isZero } from '../../../ledger/u128.ts';
import { NO_RIGHTS } from '../access/rights.ts';
import type { IsInScope } from '../access/scope.ts';
import type { EvenkeelError } from '../error.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { concat } from '../words.ts';
import type { LedgerGateway, RequestHandle } from './api.ts';

/**
 * Determines, for the authorization of one request, whether its accounts are within a caller's
 * scope. This server's replicas know most accounts. Leaders are asked for accounts of other units,
 * and for those created a moment ago.
 */
export class ScopeSearch implements RequestHandle {
  readonly #gateway: Pick<LedgerGateway, 'lookupAccounts'>;
  readonly #isInsideHere: IsInScope;
  readonly #fail: (error: EvenkeelError) => void;
  readonly #found = new Map<string, Uint32Array>();
  readonly #handles: RequestHandle[] = [];

  constructor(
    gateway: Pick<LedgerGateway, 'lookupAccounts'>,
    isInsideHere: IsInScope,
    fail: (error: EvenkeelError) => void,
  ) {
    this.#gateway = gateway;
    this.#isInsideHere = isInsideHere;
    this.#fail = fail;
  }

  /**
   * Whether the account is within the caller's access scope. Null if it is unknown, which after a
   * `find` of its id means that it does not exist.
   */
  readonly isInside: IsInScope = (scope, ids, at) => {
    const here = this.#isInsideHere(scope, ids, at) ?? null;
    const found = here === null ? this.#found.get(idKey(ids, at)) : undefined;
    return found === undefined ? here : scope.hasAccount(found, 0);
  };

  /**
   * Looks up the accounts whose ids are at these word offsets, unless this server knows them. Then
   * calls `then`, possibly at once.
   */
  find(words: Uint32Array, offsets: readonly number[], then: () => void): void {
    const unknown = offsets.filter(
      (at) =>
        !isZero(words, at) && typeof this.#isInsideHere(NO_RIGHTS.reads, words, at) !== 'boolean',
    );
    this.#lookUp(concat(unknown.map((at) => words.subarray(at, at + 4))), then);
  }

  /** Attaches another request, so that cancelling this search cancels it too. */
  add(handle: RequestHandle): this {
    this.#handles.push(handle);
    return this;
  }

  cancel(): void {
    for (const handle of this.#handles) handle.cancel();
  }

  #lookUp(ids: Uint32Array, then: () => void): void {
    if (ids.length === 0) {
      then();
      return;
    }
    const part = ids.subarray(0, READ_ROWS_MAX * 4);
    this.add(
      this.#gateway.lookupAccounts(part, part.length / 4, (error, records) => {
        for (let at = 0; at < records.length; at += RECORD_WORDS) {
          this.#found.set(idKey(records, at + AccountWord.id), records.subarray(at));
        }
        if (error === null) this.#lookUp(ids.subarray(part.length), then);
        else this.#fail(error);
      }),
    );
  }
}
