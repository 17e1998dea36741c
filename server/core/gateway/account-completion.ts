import { RECORD_WORDS, RESULT_WORDS, ResultWord, SubBatchFlag } from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { AccountStatus, InternalStatus } from '../../../ledger/status.ts';
import { IN_FLIGHT_MS_MAX } from '../limits.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { readAccountTimes } from './result-lookups.ts';
import { twinInChain } from './routing.ts';
import { unitsOfParts } from './spread-parts.ts';

/**
 * Callbacks by which the last step of a create-accounts request sends reads and writes on the
 * request's behalf, and ends it.
 */
export interface AccountsWrite {
  waitFor(sent: readonly RequestHandle[], next: () => void): void;
  propose(
    unit: number,
    events: readonly number[],
    flags: number,
    answered: (results: Uint32Array) => void,
  ): void;
  /** Answers the client with the results. */
  end(): void;
  hasEnded(): boolean;
}

/**
 * The last step of a create-accounts request, once every account has a result. It reads the
 * creation timestamps of accounts whose linked chain spanned several units. For accounts that are
 * sharded over all units, it creates the remaining shards (parts).
 */
export class AccountCompletion {
  readonly #context: GatewayContext;
  readonly #records: Uint32Array;
  readonly #results: Uint32Array;
  /** Indexes in the request of the accounts whose linked chain spans several units. */
  readonly #overUnits: ReadonlySet<number>;
  readonly #request: AccountsWrite;

  constructor(
    context: GatewayContext,
    records: Uint32Array,
    results: Uint32Array,
    overUnits: ReadonlySet<number>,
    request: AccountsWrite,
  ) {
    this.#context = context;
    this.#records = records;
    this.#results = results;
    this.#overUnits = overUnits;
    this.#request = request;
  }

  start(): void {
    this.#readTimes(this.#existing((event) => this.#overUnits.has(event)));
  }

  /**
   * Reads the accounts' creation timestamps, and retries until those sharded over all units are
   * found. While another request's chain creates such an account, a shard may exist before the
   * owning unit has the account.
   */
  #readTimes(events: readonly number[]): void {
    const next = () => {
      const early = events.filter((event) => this.#isEarly(event));
      if (early.length === 0) this.#createParts();
      else this.#retryLater(() => this.#readTimes(early));
    };
    this.#request.waitFor(
      readAccountTimes(this.#context, this.#records, this.#results, events, next),
      next,
    );
  }

  /**
   * Whether the request's account at index `event` is sharded over all units, and its owning unit
   * has yet to create it.
   */
  #isEarly(event: number): boolean {
    const at = event * RESULT_WORDS + ResultWord.timestamp;
    const isFound = (this.#results[at]! | this.#results[at + 1]!) !== 0;
    return (
      !isFound && isSpreadId(this.#records, event * RECORD_WORDS) && !this.#isNamedBefore(event)
    );
  }

  /**
   * For accounts that are sharded over all units, creates the shards (parts) in all units but the
   * owning one, which has already accepted the account. Accounts with the result `exists` are
   * included, because the request that created them may have ended before this step.
   */
  #createParts(): void {
    if (this.#request.hasEnded()) return;
    const spread = this.#existing(
      (event) => isSpreadId(this.#records, event * RECORD_WORDS) && !this.#isOfChain(event),
    );
    const units = spread.length === 0 ? [] : unitsOfParts(this.#context);
    let waiting = units.length;
    for (const unit of units) {
      this.#createPartsIn(unit, spread, () => {
        waiting -= 1;
        if (waiting === 0) this.#request.end();
      });
    }
    if (waiting === 0) this.#request.end();
  }

  /**
   * Creates one unit's shards (parts) of accounts that are sharded over all units. Retries those
   * that another unfinished chain is about to create, because that chain may still fail.
   */
  #createPartsIn(unit: number, events: readonly number[], done: () => void): void {
    this.#request.propose(unit, events, SubBatchFlag.parts, (results) => {
      const met = events.filter(
        (_, i) => results[i * RESULT_WORDS + ResultWord.status] === InternalStatus.in_flight,
      );
      if (met.length === 0) done();
      else this.#retryLater(() => this.#createPartsIn(unit, met, done));
    });
  }

  /**
   * Whether the shards of an account that is sharded over all units need not be created, because a
   * multi-unit linked chain is responsible for them. A chain that succeeded has created them all. A
   * failed chain may have met an existing account, whose shards may be missing.
   */
  #isOfChain(event: number): boolean {
    const status = this.#results[event * RESULT_WORDS + ResultWord.status]!;
    const isCreated = status === AccountStatus.created;
    return this.#overUnits.has(event) && (isCreated || this.#isNamedBefore(event));
  }

  /**
   * Whether an earlier event of the same chain has this account's id. The account then exists only
   * within that chain, and vanishes if the chain fails. A stored account with that id was created
   * by another request, and may differ.
   */
  #isNamedBefore(event: number): boolean {
    return twinInChain(this.#records, event) >= 0;
  }

  #retryLater(retry: () => void): void {
    this.#context.later(this.#context.nowMs() + IN_FLIGHT_MS_MAX, () => {
      if (!this.#request.hasEnded()) retry();
    });
  }

  /**
   * Returns the indexes of the accounts that were created or already existed, and pass the filter.
   */
  #existing(isWanted: (event: number) => boolean): number[] {
    const found: number[] = [];
    for (let event = 0; event < this.#results.length / RESULT_WORDS; event += 1) {
      const at = event * RESULT_WORDS;
      const status = this.#results[at + ResultWord.status]!;
      const exists = status === AccountStatus.created || status === AccountStatus.exists;
      if (exists && isWanted(event)) found.push(event);
    }
    return found;
  }
}
