import { RECORD_WORDS, RESULT_WORDS, ResultWord, SubBatchFlag } from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { AccountStatus, InternalStatus } from '../../../ledger/status.ts';
import { IN_FLIGHT_MS_MAX } from '../limits.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { askAccountTimes } from './result-lookups.ts';
import { twinInChain } from './routing.ts';
import { unitsOfParts } from './spread-parts.ts';

/** The operations of a create-accounts request that its last step, `AccountCompletion`, needs. */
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
 * creation timestamps of accounts in cross-unit chains, and creates the parts of spread (sharded)
 * accounts in all other units.
 */
export class AccountCompletion {
  readonly #context: GatewayContext;
  readonly #records: Uint32Array;
  readonly #results: Uint32Array;
  /** Indexes in the request of the accounts that cross-unit chains create. */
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
   * Reads the accounts' creation timestamps, and retries until all spread (sharded) accounts are
   * found. While another chain creates such an account, a unit may have its part before the owning
   * unit does.
   */
  #readTimes(events: readonly number[]): void {
    const next = () => {
      const early = events.filter((event) => this.#isEarly(event));
      if (early.length === 0) this.#createParts();
      else this.#retryLater(() => this.#readTimes(early));
    };
    this.#request.waitFor(
      askAccountTimes(this.#context, this.#records, this.#results, events, next),
      next,
    );
  }

  /** Whether the event is a spread (sharded) account that its owning unit has yet to create. */
  #isEarly(event: number): boolean {
    const at = event * RESULT_WORDS + ResultWord.timestamp;
    const isFound = (this.#results[at]! | this.#results[at + 1]!) !== 0;
    return (
      !isFound && isSpreadId(this.#records, event * RECORD_WORDS) && !this.#isNamedBefore(event)
    );
  }

  /**
   * Creates the parts of spread (sharded) accounts in all units but the owning one, which has
   * already decided. Accounts with the result `exists` are included, because the request that
   * created them may have ended before this step.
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
   * Creates the parts of spread (sharded) accounts in one unit. Retries those that an unfinished
   * chain is about to create, because that chain may still fail.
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
   * Whether a cross-unit chain is responsible for this spread (sharded) account's parts, so that
   * none need be created. A chain that succeeded has created them all. A failed chain may have met
   * an existing account, whose parts may be missing.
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
