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
 * What `AccountCompletion`, which does the follow-up work of a create-accounts request, needs from
 * that request: to track its reads, send its writes and answer the client.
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
 * Does the follow-up work of a create-accounts request, once every account has a result:
 * - If a linked chain created accounts in several units, their results lack the creation
 *   timestamps, so it reads them.
 * - An account that is sharded over all units is first created in only one, so it creates the
 *   shards in the others.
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
   * Reads the creation timestamps of the accounts at the indexes `events` into their results, and
   * then goes on to create missing shards. An account that is sharded over all units is read from
   * one particular unit. Another request that is creating it may not have reached that unit yet, so
   * the read is repeated until it is found.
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
   * Whether the read of this account's creation timestamp came too early, and must be repeated.
   * That happens to an account sharded over all units, if it was reported to exist while another
   * request is still creating it. `event` is its index in the request.
   */
  #isEarly(event: number): boolean {
    const at = event * RESULT_WORDS + ResultWord.timestamp;
    const isFound = (this.#results[at]! | this.#results[at + 1]!) !== 0;
    return (
      !isFound && isSpreadId(this.#records, event * RECORD_WORDS) && !this.#isNamedBefore(event)
    );
  }

  /**
   * An account that is sharded over all units is first created in just one of them. This creates
   * its shards (parts) in all other units, and then ends the request. Accounts with the result
   * `exists` are included, because the request that created them may have ended before this step.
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
   * Creates the shards (parts) that `unit` is to hold of accounts that are sharded over all units.
   * If another request's linked chain is in the middle of creating one, it retries later, because
   * that chain may still fail.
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
   * Whether to skip creating the shards of this account, which is sharded over all units. That is
   * so if it is in a linked chain that spans units, and the chain itself has created it, or lists
   * its id twice: such a chain creates all shards or none. An account that existed before may still
   * lack shards.
   */
  #isOfChain(event: number): boolean {
    const status = this.#results[event * RESULT_WORDS + ResultWord.status]!;
    const isCreated = status === AccountStatus.created;
    return this.#overUnits.has(event) && (isCreated || this.#isNamedBefore(event));
  }

  /**
   * Whether an earlier account in the same linked chain has this account's id. The result `exists`
   * then refers to that earlier account, which vanishes if the chain fails. So the result says
   * nothing about a stored account with that id.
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
