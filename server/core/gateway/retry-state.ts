import { invariant } from '../../../consensus/invariant.ts';
import { RECORD_WORDS, ResultFlag, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import {
  isProvisional,
  isSearch,
  provisionalOf,
  refusedMember,
  refusedStatus,
} from '../../../ledger/provisional-refusal.ts';
import { balancesBoth, isBalancing } from '../../../ledger/row-kind.ts';
import { olderBy, ticketAt } from '../../../ledger/state/priorities.ts';
import { InternalStatus, needsRetry, TransferStatus } from '../../../ledger/status.ts';
import { copy } from '../../../ledger/u128.ts';
import { ATTEMPTS_PER_GUESS } from '../limits.ts';
import type { RouteFindings } from './routing.ts';

/** What is known about one item (a single event or a whole chain) that must be sent again. */
interface ItemState extends RouteFindings {
  /**
   * Timestamp of the existing transfer, if the provisional refusal is `exists`, and otherwise null.
   * It is kept because the confirming attempt does not report it.
   */
  existsSince: Uint32Array | null;
  /** Number of retries in which a unit corrected the item's route or a guessed amount. */
  corrections: number;
}

/**
 * Remembers what the units' responses have revealed about the unfinished events of one write
 * request, for the next attempt: the request's age (ledger/state/priorities.ts), provisional
 * refusals (ledger/provisional-refusal.ts), and guesses of balancing amounts (ledger/crossings/chain-amount.ts).
 */
export class RetryState {
  /** The request's age, which earns it priority on contended accounts. 0 until it has had to retry. */
  ticket = 0;
  /** Posts and voids whose pending transfer a search of all units has found. Null if none. */
  searched: Set<number> | null = null;
  /** Whether, in this round, a unit has corrected a route or an amount, so a retry will differ. */
  wasCorrected = false;
  /** Whether this round made one of the few corrections that a chain's balancing amounts need. */
  isConverging = false;
  /** Whether, in this round, an event could not be decided because of other transfers. */
  metUndecided = false;
  /** Whether, in this round, an event had to wait for other transfers in the first unit of its route. */
  waitsInFirstUnit = false;
  readonly #records: Uint32Array;
  readonly #count: number;
  /** State by the index of an item's first event. Null until needed, as most requests never retry. */
  #items: Map<number, ItemState> | null = null;
  #guesses: Uint32Array | null = null;

  constructor(records: Uint32Array, count: number) {
    this.#records = records;
    this.#count = count;
  }

  beginRound(): void {
    this.wasCorrected = false;
    this.isConverging = false;
    this.metUndecided = false;
    this.waitsInFirstUnit = false;
  }

  /** Returns what is known about the event or chain that begins at index `first`, if anything. */
  of(first: number): Readonly<RouteFindings> | undefined {
    return this.#items?.get(first);
  }

  /** Records that the accounts of the chain's posts and voids have been looked up. */
  markNamed(first: number): void {
    this.#item(first).isNamed = true;
  }

  /**
   * Returns the guessed amount of each event, as u128s. The first guess is the requested amount,
   * or 0 if that exceeds 64 bits (it means "all there is") and the transfer does not balance both sides.
   */
  guesses(): Uint32Array {
    if (this.#guesses !== null) return this.#guesses;
    const records = this.#records;
    this.#guesses = new Uint32Array(this.#count * 4);
    for (let event = 0, at = 0; event < this.#count; event += 1, at += RECORD_WORDS) {
      const amount = at + TransferWord.amount;
      const fits64Bits = (records[amount + 2]! | records[amount + 3]!) === 0;
      if (fits64Bits || balancesBoth(records, at)) copy(records, amount, this.#guesses, event * 4);
    }
    return this.#guesses;
  }

  /**
   * Records a unit's non-final response to the single event or chain of `count` events at `first`.
   * Its results begin at word 0. Returns false if sending it again is useless.
   */
  record(first: number, count: number, results: Uint32Array, stride: number): boolean {
    invariant(count > 0 && first + count <= this.#count, 'a result belongs to no event');
    for (let member = 0, at = 0; member < count; member += 1, at += stride) {
      const status = results[at + ResultWord.status]!;
      const flags = results[at + ResultWord.flags]!;
      const isGuess = (flags & ResultFlag.amount) !== 0;
      if (isGuess) copy(results, at + ResultWord.amount, this.guesses(), (first + member) * 4);
      if (!needsRetry(status)) continue;
      const timestamp = results.subarray(at + ResultWord.timestamp, at + ResultWord.timestamp + 2);
      const exists = isProvisional(status) && refusedStatus(status) === TransferStatus.exists;
      if (status === InternalStatus.not_across_units) {
        // Only the unit knew that a pending transfer is cross-unit, which makes its chain so too.
        if (count === 1 || this.of(first)?.crosses === true) return false;
        this.#item(first).crosses = true;
      } else if (!exists) {
        this.#keepOldest(isGuess ? flags >>> 16 : ticketAt(timestamp[0]!, timestamp[1]!));
      }
      if (isProvisional(status)) {
        this.#item(first).provisional = provisionalOf(status, member);
        this.#item(first).existsSince = exists ? timestamp.slice() : null;
      } else if (status === InternalStatus.refusal_gone) this.#dropProvisional(first);
      this.#classify(status, first, count);
    }
    return true;
  }

  #keepOldest(ticket: number): void {
    if (this.ticket === 0 || olderBy(ticket, this.ticket) > 0) this.ticket = ticket;
  }

  /** Forgets a provisional refusal that the confirming attempt has found to hold no longer. */
  #dropProvisional(first: number): void {
    const item = this.#item(first);
    const event = first + refusedMember(item.provisional);
    if (isSearch(refusedStatus(item.provisional), this.#records, event * RECORD_WORDS)) {
      item.isNamed = false;
      this.searched ??= new Set();
      this.searched.add(event);
    }
    item.provisional = 0;
  }

  /** Sets the flags of this round, which drive the retry policy, from one non-final status. */
  #classify(status: number, first: number, count: number): void {
    if (status === InternalStatus.in_flight || status === InternalStatus.wrong_unit) return;
    this.metUndecided = true;
    this.waitsInFirstUnit ||= status === InternalStatus.undecided;
    if (status === InternalStatus.undecided || status === InternalStatus.gives_way) return;
    this.wasCorrected = true;
    const item = this.#item(first);
    item.corrections += 1;
    this.isConverging ||= item.corrections <= this.#balancingIn(first, count) * ATTEMPTS_PER_GUESS;
  }

  #balancingIn(first: number, count: number): number {
    let found = 0;
    for (let event = first; event < first + count; event += 1) {
      if (isBalancing(this.#records, event * RECORD_WORDS)) found += 1;
    }
    return found;
  }

  /**
   * Writes the existing transfer's timestamp into the final result of an item that was provisionally
   * refused with `exists`. `results` are those of the whole request.
   */
  restoreTimestamp(first: number, results: Uint32Array, stride: number): void {
    const item = this.#items?.get(first);
    if (item?.existsSince == null) return;
    const at = (first + refusedMember(item.provisional)) * stride;
    if (results[at + ResultWord.status] !== TransferStatus.exists) return;
    results.set(item.existsSince, at + ResultWord.timestamp);
  }

  #item(first: number): ItemState {
    this.#items ??= new Map();
    let item = this.#items.get(first);
    if (item === undefined) {
      item = { isNamed: false, crosses: false, provisional: 0, existsSince: null, corrections: 0 };
      this.#items.set(first, item);
    }
    return item;
  }
}
