import { RECORD_WORDS, RESULT_WORDS, ResultWord, SubBatchFlag } from '../../../ledger/layout.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { AccountStatus, InternalStatus } from '../../../ledger/status.ts';
import { IN_FLIGHT_MS_MAX } from '../limits.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { askAccountTimes } from './result-lookups.ts';
import { twinInChain } from './routing.ts';
import { unitsOfParts } from './spread-parts.ts';

/** The request whose accounts are completed. */
export interface CompletedRequest {
  waitFor(sent: readonly RequestHandle[], next: () => void): void;
  propose(
    unit: number,
    events: readonly number[],
    flags: number,
    answered: (results: Uint32Array) => void,
  ): void;
  /** Everything is done, so the client gets its answer. */
  end(): void;
  hasEnded(): boolean;
}

/**
 * Does what is left once every account of a request has a result: accounts of chains over units get
 * their times of creation, and spread accounts get their parts in all other units.
 */
export class AccountCompletion {
  readonly #context: GatewayContext;
  readonly #records: Uint32Array;
  readonly #results: Uint32Array;
  /** Accounts that chains over units create. */
  readonly #overUnits: ReadonlySet<number>;
  readonly #request: CompletedRequest;

  constructor(
    context: GatewayContext,
    records: Uint32Array,
    results: Uint32Array,
    overUnits: ReadonlySet<number>,
    request: CompletedRequest,
  ) {
    this.#context = context;
    this.#records = records;
    this.#results = results;
    this.#overUnits = overUnits;
    this.#request = request;
  }

  start(): void {
    this.#askTimes(this.#accountsThere((event) => this.#overUnits.has(event)));
  }

  /**
   * Reads the times again until all accounts are there. A unit may have its part of a spread
   * account before the account's own unit, which another chain asks too.
   */
  #askTimes(events: readonly number[]): void {
    const next = () => {
      const early = events.filter((event) => this.#isEarly(event));
      if (early.length === 0) this.#createParts();
      else this.#retryLater(() => this.#askTimes(early));
    };
    this.#request.waitFor(
      askAccountTimes(this.#context, this.#records, this.#results, events, next),
      next,
    );
  }

  #isEarly(event: number): boolean {
    const at = event * RESULT_WORDS + ResultWord.timestamp;
    const isFound = (this.#results[at]! | this.#results[at + 1]!) !== 0;
    return (
      !isFound && isSpreadId(this.#records, event * RECORD_WORDS) && !this.#isNamedBefore(event)
    );
  }

  /**
   * Creates the parts of spread accounts in all other units. The account's own unit, which alone
   * decides, has answered by now. This also happens for an account that exists, because the request
   * that created it may have ended before it got here.
   */
  #createParts(): void {
    if (this.#request.hasEnded()) return;
    const spread = this.#accountsThere(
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
   * An open chain may be about to create one of these accounts and yet fail, so this waits until
   * there is none.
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
   * A chain over units that has succeeded has created all parts. A chain that has not may have
   * found an existing account.
   */
  #isOfChain(event: number): boolean {
    const status = this.#results[event * RESULT_WORDS + ResultWord.status]!;
    const isCreated = status === AccountStatus.created;
    return this.#overUnits.has(event) && (isCreated || this.#isNamedBefore(event));
  }

  /**
   * True if the event's own chain has named the account before. The account then exists for this
   * member alone, and is gone if the chain fails. An account with that id that is there all the
   * same belongs to somebody else, and may be another one.
   */
  #isNamedBefore(event: number): boolean {
    return twinInChain(this.#records, event) >= 0;
  }

  #retryLater(retry: () => void): void {
    this.#context.later(this.#context.nowMs() + IN_FLIGHT_MS_MAX, () => {
      if (!this.#request.hasEnded()) retry();
    });
  }

  #accountsThere(isAsked: (event: number) => boolean): number[] {
    const found: number[] = [];
    for (let event = 0; event < this.#results.length / RESULT_WORDS; event += 1) {
      const at = event * RESULT_WORDS;
      const status = this.#results[at + ResultWord.status]!;
      const isThere = status === AccountStatus.created || status === AccountStatus.exists;
      if (isThere && isAsked(event)) found.push(event);
    }
    return found;
  }
}
