import { doomedUnitAfter } from '../../../ledger/crossings/chain-route.ts';
import { isUnnamed } from '../../../ledger/doubt.ts';
import { AccountWord, RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { creditHome, debitHome, isSpreadId } from '../../../ledger/spread.ts';
import { isHighHalfMax, isZero } from '../../../ledger/u128.ts';
import { sameId } from '../books/row.ts';
import type { GatewayContext } from './context.ts';

const RESOLVES = TransferFlag.postPendingTransfer | TransferFlag.voidPendingTransfer;
/** Account and transfer records have this word, and the `linked` bit, in the same place. */
const CODE_AND_FLAGS = TransferWord.codeAndFlags;
const LINKED = TransferFlag.linked << 16;

export type EventKind = 'accounts' | 'transfers';

/**
 * Stands for the unit of an event whose home must be found first (find-homes.ts), and of an id that
 * names no client's account.
 */
export const NO_UNIT = 0;

/** What earlier rounds have found out about a transfer or chain. */
export interface Found {
  /** Its posts and voids name all accounts that could be found. */
  isNamed: boolean;
  /** Only its unit knew that it goes over units. */
  crosses: boolean;
  /** It is expected to be refused in this way (ledger/doubt.ts), unless this is 0. */
  doubt: number;
}

/**
 * Decides which unit each event of a request goes to. An account goes to its own unit. A transfer
 * goes to its home (ledger/spread.ts), or to the unit of its credit side if that side is balanced.
 * Chains over units first get the accounts of their posts and voids (name-accounts.ts).
 */
export class Routing {
  readonly #context: GatewayContext;
  readonly #kind: EventKind;
  readonly #records: Uint32Array;
  /** The last result of `unitOf` is the first unit of a chain whose accounts live in several. */
  isOverUnits = false;

  constructor(context: GatewayContext, kind: EventKind, records: Uint32Array) {
    this.#context = context;
    this.#kind = kind;
    this.#records = records;
  }

  /**
   * Finds the unit of the single event or the chain from `start` up to `end`. Posts and voids that
   * don't name their accounts, and the chains that they are in, get NO_UNIT.
   */
  unitOf(start: number, end: number, found: Readonly<Found> | undefined): number {
    const doubt = found?.doubt ?? 0;
    this.isOverUnits = doubt !== 0;
    if (doubt !== 0) {
      const records = { words: this.#records, at: start * RECORD_WORDS, stride: RECORD_WORDS };
      return doomedUnitAfter(NO_UNIT, records, doubt, {
        ownerOf: (words, at) => this.#context.unitOf(words, at),
        slots: this.#context.units(),
      });
    }
    return isLinked(this.#records, start) ? this.#ofChain(start, end, found) : this.#homeOf(start);
  }

  #ofChain(start: number, end: number, found: Readonly<Found> | undefined): number {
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
    // An event whose pending transfer nobody knows is refused as in any chain over units. Any other
    // chain may turn out to be within one unit, now that its accounts are named.
    this.isOverUnits = crosses || (isNamed && hasUnnamed);
    // The chain begins where its first account lives. If it names no account, every unit gives the
    // same answer.
    return unit === NO_UNIT ? this.#context.units()[0]! : unit;
  }

  /** True if the event creates a spread account. */
  #isEverywhere(event: number): boolean {
    const isSpread = isSpreadId(this.#records, event * RECORD_WORDS + AccountWord.id);
    return this.#kind === 'accounts' && isSpread && this.#context.units().length > 1;
  }

  /** Finds the unit of an event outside of chains. */
  #homeOf(event: number): number {
    const at = event * RECORD_WORDS;
    if (this.#kind === 'accounts') return this.#context.unitOf(this.#records, at + AccountWord.id);
    const flags = this.#flags(event);
    const home = debitHome(this.#records, at);
    if ((flags & RESOLVES) !== 0 && isZero(this.#records, home)) {
      const units = this.#context.units();
      return units.length === 1 ? units[0]! : NO_UNIT;
    }
    const startsAtCredit =
      (flags & (RESOLVES | TransferFlag.balancingCredit)) === TransferFlag.balancingCredit;
    const start = startsAtCredit ? creditHome(this.#records, at) : home;
    return this.#context.unitOf(this.#records, start);
  }

  /** The event's home, or the unit of its credit side if the home side names no account. */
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
   * An event that names no account can go to any unit. But the pending transfer of a post or void
   * may be in any one of several.
   */
  #mayBeAnywhere(event: number): boolean {
    const isResolving = this.#kind === 'transfers' && (this.#flags(event) & RESOLVES) !== 0;
    return isResolving && this.#context.units().length > 1;
  }

  #hasUnnamed(start: number, end: number): boolean {
    for (let event = start; event < end; event += 1) {
      if (isUnnamed(this.#records, event * RECORD_WORDS)) return true;
    }
    return false;
  }

  /** The unit of the account id there. 0 and the ledger's own ids name no client's account. */
  #unitNamed(at: number): number {
    if (isZero(this.#records, at) || isHighHalfMax(this.#records, at)) return NO_UNIT;
    return this.#context.unitOf(this.#records, at);
  }

  #flags(event: number): number {
    return this.#records[event * RECORD_WORDS + CODE_AND_FLAGS]! >>> 16;
  }
}

/**
 * Gives the index after the last event of the chain that `event` begins. An event outside of chains
 * counts as a chain of one.
 */
export function chainEnd(records: Uint32Array, count: number, event: number): number {
  let last = event;
  while (last < count - 1 && isLinked(records, last)) last += 1;
  return last + 1;
}

export function isLinked(records: Uint32Array, event: number): boolean {
  return (records[event * RECORD_WORDS + CODE_AND_FLAGS]! & LINKED) !== 0;
}

/** Returns the index of the nearest earlier event in this event's chain with the same id, or -1. */
export function twinInChain(records: Uint32Array, event: number): number {
  for (let i = event - 1; i >= 0 && isLinked(records, i); i -= 1) {
    if (sameId(records, i * RECORD_WORDS, records, event * RECORD_WORDS)) return i;
  }
  return -1;
}
