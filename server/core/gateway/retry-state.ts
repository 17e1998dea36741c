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
   * If a unit has refused the transfer as a duplicate (`exists`), the existing transfer's
   * timestamp, and otherwise null. It is kept because the retry in which the transfer's other units
   * confirm the refusal does not report it.
   */
  existsSince: Uint32Array | null;
  /**
   * Number of retries in which a unit corrected the route, or the gateway's guess of a balancing
   * transfer's amount.
   */
  corrections: number;
}

/**
 * Remembers what the units' responses have revealed about the unfinished events of one write
 * request, for the next attempt: the request's age, which gives it priority on contended accounts;
 * refusals that the transfer's other units have yet to confirm; and better guesses of the amounts
 * of balancing transfers in multi-unit chains.
 */
export class RetryState {
  /** The request's age, which earns it priority on contended accounts. 0 until it has had to retry. */
  ticket = 0;
  /**
   * Request indexes of the posts and voids whose pending transfer was first missing, and was then
   * found by a search through all units. Null if none.
   */
  searched: Set<number> | null = null;
  /**
   * Whether, in this round of sends, a unit has corrected a transfer's route or guessed amount, so
   * that an immediate retry may succeed.
   */
  wasCorrected = false;
  /**
   * Whether this round of sends counts as progress even if it finished nothing. A multi-unit chain
   * must guess its balancing amounts, and a few corrections of each guess are expected.
   */
  isConverging = false;
  /**
   * Whether, in this round of sends, a transfer got no result because it depends on other transfers
   * that are still in flight.
   */
  metUndecided = false;
  /**
   * Whether, in this round of sends, a transfer had to wait for others in the first unit that it
   * visits. The request may then hold a reservation of the contended account, so it should retry
   * soon.
   */
  waitsInFirstUnit = false;
  readonly #records: Uint32Array;
  readonly #count: number;
  /**
   * Retry state of each single event or chain, by the index of its first event. Null until needed,
   * as most requests never retry.
   */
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
   * Returns the guessed amount of each transfer, as u128s. A chain that spans units needs a guess
   * for a balancing transfer, whose real amount depends on a balance. The first guess is the
   * requested amount, or 0 if that exceeds 64 bits (it means "all there is") and the transfer does
   * not balance both sides.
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

  /**
   * Forgets a unit's earlier refusal of the transfer or chain at `first`, because the retry that
   * was to confirm it found that it no longer holds.
   */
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
   * For a transfer that was first refused as a duplicate (`exists`), and then confirmed as such by
   * a retry, writes the existing transfer's timestamp into its result, because the retry doesn't
   * report it. `results` are those of the whole request.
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
