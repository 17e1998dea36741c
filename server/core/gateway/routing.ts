import { confirmingUnitAfter, NO_UNIT } from '../../../ledger/crossings/chain-route.ts';
import { flagsOf, hasFlag, RESOLVING } from '../../../ledger/fields.ts';
import { AccountWord, RECORD_WORDS, TransferFlag } from '../../../ledger/layout.ts';
import { omitsAccount } from '../../../ledger/provisional-refusal.ts';
import { creditHome, debitHome, isSpreadId } from '../../../ledger/spread.ts';
import { equal, isHighHalfMax, isZero } from '../../../ledger/u128.ts';
import type { GatewayContext } from './context.ts';

export type CreateKind = 'accounts' | 'transfers';

/**
 * What earlier attempts to book a transfer or linked chain have revealed, and what affects the unit
 * to which the gateway sends it next.
 */
export interface RouteFindings {
  /**
   * Whether the gateway has already looked up the accounts that the linked chain's posts and voids
   * omit, and filled in those that it found. The chain is then routed without another lookup.
   */
  isNamed: boolean;
  /**
   * Whether a unit has reported that the linked chain needs several units, although its accounts
   * did not show that. This happens if it posts or voids a cross-unit pending transfer.
   */
  crosses: boolean;
  /**
   * Non-zero if the next attempt is only to confirm a refusal: it packs the status, and the refused
   * transfer's position in its linked chain. One unit's refusal of a cross-unit transfer is not
   * final until the transfer's other units have checked their rules too.
   */
  provisional: number;
}

/**
 * Decides to which unit each event of a request is sent. A new account goes to the unit that owns
 * its id. A transfer goes to its debit account's unit, or to its credit account's if it has the
 * flag `balancingCredit` or the debit account is sharded over all units. A chain goes to the unit
 * of its first account.
 */
export class Routing {
  readonly #context: GatewayContext;
  readonly #kind: CreateKind;
  readonly #records: Uint32Array;
  /**
   * Whether the events that were last passed to `unitOf` must be sent as a linked chain that visits
   * several units. It is an extra return value of that method, so read it right after the call.
   */
  isOverUnits = false;

  constructor(context: GatewayContext, kind: CreateKind, records: Uint32Array) {
    this.#context = context;
    this.#kind = kind;
    this.#records = records;
  }

  /**
   * Returns the unit for the single event or chain from index `start` up to `end`, and sets
   * `isOverUnits`. Returns NO_UNIT if accounts that a post or void omits must be looked up first.
   */
  unitOf(start: number, end: number, found: Readonly<RouteFindings> | undefined): number {
    const provisional = found?.provisional ?? 0;
    this.isOverUnits = provisional !== 0;
    if (provisional !== 0) {
      const records = { words: this.#records, at: start * RECORD_WORDS, stride: RECORD_WORDS };
      return confirmingUnitAfter(NO_UNIT, records, provisional, {
        ownerOf: (words, at) => this.#context.unitOf(words, at),
        slots: this.#context.units(),
      });
    }
    return isLinked(this.#records, start) ? this.#ofChain(start, end, found) : this.#homeOf(start);
  }

  #ofChain(start: number, end: number, found: Readonly<RouteFindings> | undefined): number {
    let unit = NO_UNIT;
    let crosses = found?.crosses === true;
    for (let event = start; event < end; event += 1) {
      const own = this.#firstUnit(event);
      if (unit === NO_UNIT) unit = own;
      const isWhole =
        own === NO_UNIT
          ? !this.#mayBeAnywhere(event)
          : own === unit && this.#lastUnit(event) === unit;
      crosses ||= !isWhole || this.#isEverywhere(event);
    }
    const isNamed = found?.isNamed === true;
    const hasUnnamed = this.#kind === 'transfers' && this.#hasUnnamed(start, end);
    if (crosses && hasUnnamed && !isNamed) return NO_UNIT;
    // A post or void whose pending transfer no unit has is refused as in any cross-unit chain. Any
    // other chain may turn out to be local, now that its accounts are filled in.
    this.isOverUnits = crosses || (isNamed && hasUnnamed);
    // The chain begins in the unit of its first account. If it names no account, every unit gives
    // the same result.
    return unit === NO_UNIT ? this.#context.units()[0]! : unit;
  }

  /**
   * Whether the event creates an account that is sharded over all units, in a cluster of more than
   * one, and so involves them all.
   */
  #isEverywhere(event: number): boolean {
    const isSpread = isSpreadId(this.#records, event * RECORD_WORDS + AccountWord.id);
    return this.#kind === 'accounts' && isSpread && this.#context.units().length > 1;
  }

  /** Returns the unit for an event that is in no chain, or NO_UNIT if it must be looked up. */
  #homeOf(event: number): number {
    const at = event * RECORD_WORDS;
    if (this.#kind === 'accounts') return this.#context.unitOf(this.#records, at + AccountWord.id);
    const flags = this.#flags(event);
    const home = debitHome(this.#records, at);
    if ((flags & RESOLVING) !== 0 && isZero(this.#records, home)) {
      const units = this.#context.units();
      return units.length === 1 ? units[0]! : NO_UNIT;
    }
    const startsAtCredit =
      (flags & (RESOLVING | TransferFlag.balancingCredit)) === TransferFlag.balancingCredit;
    const start = startsAtCredit ? creditHome(this.#records, at) : home;
    return this.#context.unitOf(this.#records, start);
  }

  /**
   * Returns the unit of a new account or of a transfer's debit side, or else of its credit side.
   * NO_UNIT if the event names no client's account.
   */
  #firstUnit(event: number): number {
    const at = event * RECORD_WORDS;
    if (this.#kind === 'accounts') return this.#unitNamed(at + AccountWord.id);
    const home = this.#unitNamed(debitHome(this.#records, at));
    return home === NO_UNIT ? this.#unitNamed(creditHome(this.#records, at)) : home;
  }

  #lastUnit(event: number): number {
    if (this.#kind === 'accounts') return this.#firstUnit(event);
    const credit = this.#unitNamed(creditHome(this.#records, event * RECORD_WORDS));
    return credit === NO_UNIT ? this.#firstUnit(event) : credit;
  }

  /**
   * Whether an event that names no account may still need a particular unit: true for a post or
   * void in a cluster of several units, whose pending transfer could be in any.
   */
  #mayBeAnywhere(event: number): boolean {
    const isResolving = this.#kind === 'transfers' && (this.#flags(event) & RESOLVING) !== 0;
    return isResolving && this.#context.units().length > 1;
  }

  #hasUnnamed(start: number, end: number): boolean {
    for (let event = start; event < end; event += 1) {
      if (omitsAccount(this.#records, event * RECORD_WORDS)) return true;
    }
    return false;
  }

  /**
   * Returns the unit of the account id at word `at`, or NO_UNIT for 0 and for the ledger's internal
   * ids.
   */
  #unitNamed(at: number): number {
    if (isZero(this.#records, at) || isHighHalfMax(this.#records, at)) return NO_UNIT;
    return this.#context.unitOf(this.#records, at);
  }

  #flags(event: number): number {
    return flagsOf(this.#records, event * RECORD_WORDS);
  }
}

/**
 * Returns the index after the last event of the chain that begins at `event`. An unlinked event
 * counts as a chain of one.
 */
export function chainEnd(records: Uint32Array, count: number, event: number): number {
  let last = event;
  while (last < count - 1 && isLinked(records, last)) last += 1;
  return last + 1;
}

export function isLinked(records: Uint32Array, event: number): boolean {
  return hasFlag(records, event * RECORD_WORDS, TransferFlag.linked);
}

/** Returns the index of the nearest earlier event in this event's chain with the same id, or -1. */
export function twinInChain(records: Uint32Array, event: number): number {
  for (let i = event - 1; i >= 0 && isLinked(records, i); i -= 1) {
    if (equal(records, i * RECORD_WORDS, records, event * RECORD_WORDS)) return i;
  }
  return -1;
}
