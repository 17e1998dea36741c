import { invariant } from '../../../consensus/invariant.ts';
import { highHalf } from '../../../ledger/fields.ts';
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

/**
 * What earlier attempts have revealed about one account, transfer or linked chain that the gateway
 * must send again.
 */
interface ItemState extends RouteFindings {
  /**
   * The timestamp of the existing transfer, if one unit has found this transfer to be a duplicate
   * (`exists`), and otherwise null. Such a refusal is final only after a second attempt, in which
   * the transfer's other units check it too. That attempt returns no timestamp, so it is saved here
   * for the client's result.
   */
  existsSince: Uint32Array | null;
  /**
   * Number of attempts that a unit answered with something for the gateway to correct: which units
   * to visit, or the guessed amount of a balancing transfer. Only the first few count as progress.
   */
  corrections: number;
}

/**
 * What the gateway has learned from the failed attempts of one write request, and needs for the
 * next:
 * - when the request first arrived, because older requests go first on contended accounts;
 * - one unit's refusal of a cross-unit transfer, which is final only once the transfer's other
 *   units have checked it too;
 * - amounts of balancing transfers, which a linked chain over several units must guess in advance.
 */
export class RetryState {
  /**
   * The request's arrival time, as a 16-bit value that a unit has assigned. It is sent with each
   * retry, because older requests go first on contended accounts. 0 until the first retry.
   */
  ticket = 0;
  /**
   * Indexes of the posts and voids whose pending transfer seemed to be missing, but turned up when
   * all units were checked before the final refusal. The next attempt looks up their accounts
   * again. Null if there are none.
   */
  searched: Set<number> | null = null;
  /**
   * Whether a unit's response in the current attempt said what to change: which units a transfer
   * must visit, or the guessed amount of a balancing transfer. A retry may then succeed without a
   * backoff.
   */
  wasCorrected = false;
  /**
   * Whether the current attempt counts as progress even if no transfer got a result. A linked chain
   * over several units must guess the amounts of its balancing transfers in advance, and a few
   * attempts that only correct those guesses are normal.
   */
  isConverging = false;
  /**
   * Whether, in this round of sends, a transfer got no result because it depends on other transfers
   * that are still in flight.
   */
  metUndecided = false;
  /**
   * Whether the current attempt had to wait for in-flight transfers on an account, in the first
   * unit that it reached. That unit may now be keeping the account for this request, which blocks
   * others, so the backoff should be short.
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
   * Records why a unit returned no final result for a transfer, an account or a linked chain, so
   * that the next attempt can adapt. `first` and `count` are its index and length in the request.
   * `results` begins with its results, of `stride` words each. Returns false if a retry is useless.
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
        this.#keepOldest(isGuess ? highHalf(flags) : ticketAt(timestamp[0]!, timestamp[1]!));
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
   * Forgets one unit's refusal of the transfer or linked chain at index `first`. Such a refusal is
   * final only after a second attempt in which all units involved check it, and that attempt found
   * that its reason has gone.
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

  /**
   * Notes what one "retry" status from a unit means: that the transfer waits for others, or that
   * the gateway can correct something. These flags later decide between an immediate retry, a
   * backoff and a timeout.
   */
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
