import { RECORD_WORDS, TransferFlag, TransferWord } from '../../ledger/layout.ts';
import { CODE, LEDGER, type LoadAccounts } from './accounts.ts';
import { putImportTime } from './import-time.ts';
import { ALL_AMOUNT, type NewEvent, NO_ROW, RequestKind, type RequestTable } from './requests.ts';

/** Start of the simulated wall clocks, 2026-01-01T00:00:00Z, in Unix ms. */
const WALL_START_MS = 1_767_225_600_000;
const SLAB_RECORDS = 1_024;
/**
 * Maximum length of the chains that the ordinary load draws. An id has 4 bits for a transfer's
 * index in its chain.
 */
export const CHAIN_MAX = 3;

/**
 * Transfer flags by `RequestKind`. In a chain they apply only to the main transfer (the payment).
 */
const FLAGS: Readonly<Record<number, number>> = {
  [RequestKind.pending]: TransferFlag.pending,
  [RequestKind.bothPhases]: TransferFlag.pending,
  [RequestKind.post]: TransferFlag.postPendingTransfer,
  [RequestKind.void]: TransferFlag.voidPendingTransfer,
  [RequestKind.balancingDebit]: TransferFlag.balancingDebit,
  [RequestKind.balancingCredit]: TransferFlag.balancingCredit,
  [RequestKind.balancingBoth]: TransferFlag.balancingDebit | TransferFlag.balancingCredit,
  [RequestKind.pendingCredit]: TransferFlag.pending | TransferFlag.balancingCredit,
  [RequestKind.closingDebit]: TransferFlag.pending | TransferFlag.closingDebit,
  [RequestKind.closingCredit]: TransferFlag.pending | TransferFlag.closingCredit,
};

/**
 * Encodes the load's requests as packed transfer records, the same ones for every attempt. Ids have
 * the form that client/id.ts generates, but their lowest 32 bits are the request index + 1, so that
 * any id can be traced to its request.
 */
export class WireEncoder {
  readonly #requests: RequestTable;
  readonly accounts: LoadAccounts;
  readonly #startMs: number;
  readonly #seed: number;
  readonly #hasTimeless: boolean;
  #slab = new Uint32Array(SLAB_RECORDS * RECORD_WORDS);
  #used = 0;
  readonly #scratch = new Uint32Array(4);

  /**
   * `startMs` is the simulated time at which the load started. Transfer ids normally begin with
   * their creation time; with `hasTimeless`, 1 in 4 does not, so that archiving is tested with both
   * forms.
   */
  constructor(
    requests: RequestTable,
    accounts: LoadAccounts,
    startMs: number,
    seed: number,
    hasTimeless = false,
  ) {
    this.#hasTimeless = hasTimeless;
    this.#requests = requests;
    this.accounts = accounts;
    this.#startMs = Math.floor(startMs);
    this.#seed = seed;
  }

  /**
   * Writes the id of transfer `member` (from 0) of the request `row` to `words[at]`, as 4 words.
   */
  putId(row: number, words: Uint32Array, at: number, member = 0): void {
    const other = this.#requests.details.get(row)?.events?.[member]?.idOf;
    if (other !== undefined) {
      this.putId(other.row, words, at, other.member);
      return;
    }
    const origin = this.#requests.idOf[this.#requests.origin(row)]!;
    const mixed = Math.imul(origin ^ this.#seed, 0x9e37_79b1);
    const ms = this.#hasTimeless && mixed >>> 30 === 0 ? 0 : this.wallMsOf(origin);
    words[at] = origin + 1;
    words[at + 1] = mixed;
    words[at + 2] = ((ms % 0x1_0000) << 16) | ((mixed >>> 7) & 0xfff0) | member;
    words[at + 3] = Math.floor(ms / 0x1_0000);
  }

  wallMsOf(row: number): number {
    return WALL_START_MS + this.#startMs + Math.floor(this.#requests.dueMs[row]!);
  }

  /** Returns the ids of all transfers of a request, 4 words each. */
  ids(row: number): Uint32Array {
    const ids = new Uint32Array(this.#requests.transfers[row]! * 4);
    for (let at = 0; at < ids.length; at += 4) this.putId(row, ids, at, at / 4);
    return ids;
  }

  /**
   * Returns the index of the request that first sent the id at `words[at]`, or NO_ROW if the load
   * did not generate it.
   */
  rowOf(words: Uint32Array, at: number): number {
    const row = words[at]! - 1;
    if (row < 0 || row >= this.#requests.count) return NO_ROW;
    const own = this.#scratch;
    this.putId(row, own, 0, words[at + 2]! & 0xf);
    for (let word = 0; word < 4; word += 1) if (own[word] !== words[at + word]) return NO_ROW;
    return row;
  }

  /**
   * Returns the packed records of a request's transfers, as they are sent. The memory is never
   * reused, so the caller may keep it.
   */
  records(row: number): Uint32Array {
    const count = this.#requests.transfers[row]!;
    if (this.#used + count > SLAB_RECORDS) {
      this.#slab = new Uint32Array(SLAB_RECORDS * RECORD_WORDS);
      this.#used = 0;
    }
    const at = this.#used * RECORD_WORDS;
    this.#used += count;
    const events = this.#requests.details.get(this.#requests.origin(row))?.events;
    for (let member = 0; member < count; member += 1) {
      if (events === undefined) this.put(row, this.#slab, at + member * RECORD_WORDS, member);
      else this.#putEvent(row, member, events[member]!, at + member * RECORD_WORDS);
    }
    if (this.#requests.omitsAccounts[this.#requests.origin(row)] === 1) {
      this.#leaveOut(row, at + this.paymentOf(row) * RECORD_WORDS);
    }
    return this.#slab.subarray(at, at + count * RECORD_WORDS);
  }

  /**
   * Writes the record of an explicitly listed transfer. Its user data is unique, to distinguish two
   * transfers with one id.
   */
  #putEvent(row: number, member: number, event: NewEvent, at: number): void {
    const words = this.#slab;
    const { amount, ends } = event;
    this.putId(row, words, at + TransferWord.id, member);
    if (event.omitsAccounts !== true) {
      this.accounts.putId(event.debit, words, at + TransferWord.debitAccountId);
      this.accounts.putId(event.credit, words, at + TransferWord.creditAccountId);
    }
    if (amount === ALL_AMOUNT)
      words.fill(0xffff_ffff, at + TransferWord.amount, at + TransferWord.pendingId);
    else words[at + TransferWord.amount] = amount;
    if (ends !== undefined) this.putId(ends.row, words, at + TransferWord.pendingId, ends.member);
    words[at + TransferWord.userData32] = this.#requests.origin(row) * 16 + member + 1;
    words[at + TransferWord.timeout] = event.timeout;
    words[at + TransferWord.ledger] = LEDGER;
    words[at + TransferWord.codeAndFlags] = (event.flags << 16) | CODE;
  }

  /**
   * Clears the fields that a post or void may inherit from its pending transfer: the accounts, and
   * the amount if it is the whole reserved amount.
   */
  #leaveOut(row: number, at: number): void {
    const { amount, kind, of } = this.#requests;
    const origin = this.#requests.origin(row);
    this.#slab.fill(0, at + TransferWord.debitAccountId, at + TransferWord.amount);
    if (amount[origin] !== amount[of[origin]!]) return;
    const all = kind[origin] === RequestKind.post ? 0xffff_ffff : 0;
    this.#slab.fill(all, at + TransferWord.amount, at + TransferWord.amount + 4);
  }

  /**
   * Writes the record of transfer `member` of the request `row` to `words[at]`, which must be
   * zeroed. It includes the accounts even for a post or void that is sent without them.
   */
  put(row: number, words: Uint32Array, at: number, member = 0): void {
    const requests = this.#requests;
    const origin = requests.origin(row);
    const kind = requests.kind[origin]!;
    this.putId(origin, words, at + TransferWord.id, member);
    this.accounts.putId(this.debitOf(origin, member), words, at + TransferWord.debitAccountId);
    this.accounts.putId(this.creditOf(origin, member), words, at + TransferWord.creditAccountId);
    const isPayment = member === this.paymentOf(origin);
    words[at + TransferWord.amount] = isPayment ? requests.amount[origin]! : 1;
    const postsOwn = this.postsOwn(origin, member);
    const of = requests.of[origin]!;
    if (of !== NO_ROW && isPayment) this.putId(of, words, at + TransferWord.pendingId);
    if (postsOwn) this.putId(origin, words, at + TransferWord.pendingId);
    if (isPayment) words[at + TransferWord.timeout] = requests.timeout[origin]!;
    words[at + TransferWord.ledger] = LEDGER;
    const isLinked = member < requests.transfers[origin]! - 1;
    const own = isPayment ? (FLAGS[kind] ?? 0) : postsOwn ? TransferFlag.postPendingTransfer : 0;
    const isPast = origin < requests.importEnd;
    if (isPast) putImportTime(this.accounts.count + origin, words, at + TransferWord.timestamp);
    const flags = own | (isLinked ? TransferFlag.linked : 0) | (isPast ? TransferFlag.imported : 0);
    words[at + TransferWord.codeAndFlags] = (flags << 16) | CODE;
  }

  /**
   * Returns the index of a chain's main transfer (the payment). A chain is the payment, a fee of 1
   * from its debit account, and possibly a fee from its credit account. Every second chain that
   * resolves a pending transfer is reversed, so that it starts in another unit and may meet a chain
   * going the other way.
   */
  paymentOf(row: number): number {
    const origin = this.#requests.origin(row);
    const isReversed = this.#requests.of[origin] !== NO_ROW && origin % 2 === 1;
    return isReversed ? this.#requests.transfers[origin]! - 1 : 0;
  }

  /**
   * Whether transfer `member` of the request posts the pending transfer at the start of its own
   * chain.
   */
  postsOwn(row: number, member: number): boolean {
    const isLast = member > 0 && member === this.#requests.transfers[row]! - 1;
    return isLast && this.#requests.kind[row] === RequestKind.bothPhases;
  }

  debitOf(row: number, member: number): number {
    const event = this.#requests.details.get(row)?.events?.[member];
    if (event !== undefined) return event.debit;
    const isSecondFee = Math.abs(member - this.paymentOf(row)) === 2 && !this.postsOwn(row, member);
    return isSecondFee ? this.#requests.credit[row]! : this.#requests.debit[row]!;
  }

  /**
   * Returns the number of the credit account of transfer `member` of a request. A chain's fees go
   * to an account in the payment's unit, or, if the payment crosses units, in the unit after its
   * credit account's.
   */
  creditOf(row: number, member: number): number {
    const event = this.#requests.details.get(row)?.events?.[member];
    if (event !== undefined) return event.credit;
    const [debit, credit] = [this.#requests.debit[row]!, this.#requests.credit[row]!];
    if (member === this.paymentOf(row) || this.postsOwn(row, member)) return credit;
    const payer = this.debitOf(row, member);
    const { ofUnit, unitOf, units } = this.accounts;
    const isWide = unitOf[debit] !== unitOf[credit];
    const [first, second] = ofUnit[isWide ? 1 + (unitOf[credit]! % units) : unitOf[debit]!]!;
    return (first === payer ? second : first) ?? (payer === debit ? credit : debit);
  }
}
