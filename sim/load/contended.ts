import { CLOSING, hasAny } from '../../ledger/fields.ts';
import { TransferFlag as Flag } from '../../ledger/layout.ts';
import type { LoadPlan, RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { LoadAccounts } from './accounts.ts';
import { isServed, Outcome } from './request-log.ts';
import {
  ALL_AMOUNT,
  type EventRef,
  type NewEvent,
  type NewRequest,
  RequestKind,
  type RequestTable,
  requestAbout,
  requestOf,
} from './requests.ts';

/** Amounts are 1 to 10 times this step, so that balances often hit their limits exactly. */
const AMOUNT_STEP = 10;
const TIMEOUT_S = 1;
/**
 * Window before its expiry in which some pending transfers are posted or voided, to race with the
 * expiry.
 */
const LAST_MOMENT_MS = 12;
/** Number of newest writes from which repeats, lookups and reused ids pick. */
const RECENT = 6;
const HOLDS_MAX = 8;
/**
 * A request gets no further transfer or chain once it has more transfers than this limit. An id has
 * only 4 bits for the index in its request, and one more chain may add 3 transfers and as many
 * voids.
 */
const EVENTS_BEFORE_LAST_MAX = 4;

interface Hold extends NewEvent {
  readonly ref: EventRef;
}

/**
 * Draws a high-contention load, whose results depend on each other: a few accounts near their
 * limits, and every kind of transfer that can pay into them, sweep them or close them.
 */
export class ContendedMix {
  readonly #plan: LoadPlan;
  readonly #accounts: LoadAccounts;
  readonly #requests: RequestTable;
  readonly #random: Random;
  /** Request indexes of the newest writes on the shared accounts. */
  readonly #recent: number[] = [];
  readonly #holds: Hold[] = [];
  readonly #closings: Hold[] = [];
  readonly #nearExpiry: { readonly atMs: number; readonly hold: Hold }[] = [];
  #shown: number | null = null;
  readonly #twinned = new Set<string>();
  /**
   * Index of the newest request on the private accounts, which only one request at a time may use.
   * Null before the first.
   */
  #lastAlone: number | null = null;
  /** The events of the request that is being drawn. */
  #events: NewEvent[] = [];
  /** The accounts that the request being drawn may use. */
  #among: readonly number[] = [];

  constructor(
    { load, seed }: Pick<RunPlan, 'load' | 'seed'>,
    accounts: LoadAccounts,
    requests: RequestTable,
  ) {
    this.#plan = load;
    this.#accounts = accounts;
    this.#requests = requests;
    this.#random = new Random(seed, 'requests');
  }

  next(dueMs: number): NewRequest {
    const { reads, repeats, batches = 0, idClashes = 0 } = this.#plan;
    this.#events = [];
    this.#among = this.#accounts.shared;
    const shown = this.#shown;
    this.#shown = null;
    if (shown !== null) return this.#find(shown, false);
    const hasWritten = this.#recent.length > 0;
    if (hasWritten && this.#chance(reads)) return this.#read();
    if (hasWritten && this.#chance(repeats)) return this.#repeat();
    if (hasWritten && this.#chance(idClashes)) return this.#reuseId();
    const isBatch = this.#chance(batches);
    const mayRunAlone = this.#lastAlone === null || isServed(this.#requests, this.#lastAlone);
    if (isBatch && mayRunAlone && this.#chance(0.6)) return this.#isolatedBatch();
    if (isBatch) this.#batch();
    else this.#endOrTransaction(dueMs);
    this.#remember(dueMs);
    return requestOf(this.#events);
  }

  /**
   * Call it when a request has succeeded. If it was a statement about a write that is still
   * unanswered, the next request looks up that write, which the statement may have shown.
   */
  booked(row: number): void {
    const { kind, of, outcome } = this.#requests;
    if (kind[row] === RequestKind.statement && outcome[of[row]!] === Outcome.open)
      this.#shown = of[row]!;
  }

  #remember(dueMs: number): void {
    this.#recent.push(this.#requests.count);
    if (this.#recent.length > RECENT) this.#recent.shift();
    for (const hold of this.#openHolds()) {
      if (closes(hold)) this.#closings.push(hold);
      else if (hold.timeout > 0 && this.#chance(0.4)) {
        const atMs = dueMs + TIMEOUT_S * 1_000 - this.#random.below(LAST_MOMENT_MS);
        this.#nearExpiry.push({ atMs, hold });
      } else if (this.#holds.push(hold) > HOLDS_MAX) this.#holds.shift();
    }
  }

  /**
   * Returns the pending transfers of the request being drawn that the request does not post or void
   * itself.
   */
  #openHolds(): Hold[] {
    const row = this.#requests.count;
    const isEnded = (member: number) =>
      this.#events.some(({ ends }) => ends?.row === row && ends.member === member);
    return this.#events.flatMap((event, member) =>
      (event.flags & Flag.pending) === 0 || event.idOf !== undefined || isEnded(member)
        ? []
        : [{ ...event, ref: { row, member } }],
    );
  }

  /**
   * Adds the events of a write: the post or void of an earlier pending transfer, or a new
   * transaction. Closing transfers are voided soon, because a closed account refuses everything.
   */
  #endOrTransaction(dueMs: number): void {
    const isLastMoment = (this.#nearExpiry[0]?.atMs ?? Infinity) <= dueMs;
    if (isLastMoment) this.#resolveInChain(this.#nearExpiry.shift()!.hold);
    else if (this.#closings.length > 0 && this.#chance(0.4))
      this.#resolveInChain(this.#closings.shift()!);
    else if (this.#holds.length > 0 && this.#chance(this.#plan.twoPhase)) {
      // A pending transfer that stays in the list may get a second post or void.
      const at = this.#random.below(this.#holds.length);
      this.#resolveInChain(this.#chance(0.25) ? this.#holds[at]! : this.#holds.splice(at, 1)[0]!);
    } else this.#transaction();
  }

  #resolveInChain(hold: Hold): void {
    const first = this.#events.length;
    const isChain = this.#chance(this.#plan.chains);
    const isFirst = this.#chance(0.5);
    if (isChain && !isFirst) this.#events.push(this.#transfer());
    this.#events.push(this.#resolve(hold));
    if (isChain && isFirst) this.#events.push(this.#transfer());
    this.#link(first);
  }

  /**
   * Adds several transfers and chains to the request, each of which tends to spend what the
   * previous one has moved.
   */
  #batch(): void {
    for (let left = 2 + this.#random.below(4); left > 0; left -= 1) {
      if (this.#events.length > EVENTS_BEFORE_LAST_MAX) break;
      const [hold] = this.#openHolds();
      if (hold !== undefined && this.#chance(0.6)) this.#events.push(this.#resolve(hold));
      else this.#transaction();
    }
    const first = { row: this.#requests.count, member: 0 };
    if (this.#chance(this.#plan.idClashes ?? 0)) this.#addTwin(this.#events[0]!, first);
  }

  /**
   * Draws a request of several transfers and chains on accounts that nothing else touches until it
   * is answered, so that they must apply in order. Its pending transfers get no timeout, because an
   * expiry would touch those accounts.
   */
  #isolatedBatch(): NewRequest {
    this.#lastAlone = this.#requests.count;
    this.#among = this.#accounts.private;
    this.#batch();
    for (const hold of this.#openHolds().filter(closes)) this.#events.push(this.#resolve(hold));
    this.#events = this.#events.map((event) => ({ ...event, timeout: 0 }));
    return { ...requestOf(this.#events), isAlone: true };
  }

  #transaction(): void {
    const { chains, special = 0 } = this.#plan;
    const events = this.#events;
    const first = events.length;
    const transfer = this.#transfer();
    events.push(transfer);
    if (!this.#chance(chains)) return;
    const { debit, credit } = transfer;
    if (this.#chance(special / 2)) {
      const sweep = { debit, credit, amount: ALL_AMOUNT, flags: Flag.balancingDebit, timeout: 0 };
      const flags = Flag.pending | Flag.closingDebit;
      events.splice(first, 1, sweep, { ...sweep, amount: 0, flags, timeout: TIMEOUT_S });
    } else {
      const place = { row: this.#requests.count, member: first };
      const isHold = (transfer.flags & Flag.pending) !== 0;
      events.push(this.#transfer());
      if (isHold && this.#chance(0.4)) events.push(this.#resolve({ ...transfer, ref: place }));
      else if (this.#chance(0.4)) events.push(this.#transfer());
    }
    this.#link(first);
  }

  #link(first: number): void {
    const events = this.#events;
    for (let at = first; at < events.length - 1; at += 1)
      events[at] = { ...events[at]!, flags: events[at]!.flags | Flag.linked };
  }

  #transfer(): NewEvent {
    const { special = 0, overdrawing = 0, twoPhase, popularity } = this.#plan;
    if (popularity === 'one hot') return this.#payOrSweep(special);
    const simple = { ...this.#sides(), amount: this.#amount(), flags: 0, timeout: 0 };
    const timeout = this.#chance(0.7) ? TIMEOUT_S : 0;
    const transfer = this.#chance(twoPhase) ? { ...simple, flags: Flag.pending, timeout } : simple;
    if (overdrawing > 0 && this.#chance(overdrawing))
      return { ...transfer, flags: transfer.flags | Flag.overdrawing };
    if (!this.#chance(special)) return transfer;
    if (this.#chance(0.15)) {
      const flags = Flag.pending | this.#random.pick([Flag.closingDebit, Flag.closingCredit]);
      return {
        ...simple,
        amount: this.#chance(0.7) ? 0 : simple.amount,
        flags,
        timeout: TIMEOUT_S,
      };
    }
    const { balancingDebit: debit, balancingCredit: credit } = Flag;
    const flags = transfer.flags | this.#random.pick([debit, debit, debit, credit, debit | credit]);
    return { ...transfer, amount: this.#chance(0.6) ? ALL_AMOUNT : simple.amount, flags };
  }

  /**
   * Draws a payment from the hot first account, which has no limit, or with probability `sweeps` a
   * balancing transfer that brings it back to zero.
   */
  #payOrSweep(sweeps: number): NewEvent {
    const [hot, other] = [this.#among[0]!, this.#random.pick(this.#among.slice(1))];
    return this.#chance(sweeps)
      ? { debit: other, credit: hot, amount: ALL_AMOUNT, flags: Flag.balancingCredit, timeout: 0 }
      : { debit: hot, credit: other, amount: this.#amount(), flags: 0, timeout: 0 };
  }

  #sides(): { debit: number; credit: number } {
    const before = this.#events.at(-1);
    const next = before === undefined ? -1 : this.#random.pick([before.credit, before.debit, -1]);
    const debit = this.#among.includes(next) ? next : this.#random.pick(this.#among);
    const credit = this.#random.pick(this.#among.filter((account) => account !== debit));
    if (!this.#chance(this.#plan.nobodys ?? 0)) return { debit, credit };
    const wrong = this.#random.pick([this.#accounts.missing, this.#accounts.foreign]);
    return this.#chance(0.7) ? { debit, credit: wrong } : { debit: wrong, credit };
  }

  /**
   * Draws a post or void of a pending transfer. A closing transfer is always voided, because a post
   * would close the account for good.
   */
  #resolve(hold: Hold): NewEvent {
    const { debit, credit, ref: ends } = hold;
    const end = {
      debit,
      credit,
      ends,
      timeout: 0,
      omitsAccounts: this.#chance(this.#plan.unnamed ?? 0),
    };
    if (closes(hold) || this.#chance(0.4))
      return { ...end, amount: 0, flags: Flag.voidPendingTransfer };
    const amount = this.#chance(0.6) ? ALL_AMOUNT : this.#amount() / 2;
    return { ...end, amount, flags: Flag.postPendingTransfer };
  }

  /** Repeats a recent request, possibly while the original is still unanswered. */
  #repeat(): NewRequest {
    const again = this.#random.pick(this.#recent);
    return { ...this.#requests.details.get(again)!, repeatOf: again };
  }

  /**
   * Draws a different transfer with a recent transfer's id. If their accounts are in unrelated
   * units, both may be booked.
   */
  #reuseId(): NewRequest {
    const row = this.#random.pick(this.#recent);
    const events = this.#requests.details.get(row)!.events!;
    const { unitOf } = this.#accounts;
    const { debit, credit, ends } = events[0]!;
    const [from, to] = this.#among.filter(
      (one) => unitOf[one] !== unitOf[debit] && unitOf[one] !== unitOf[credit],
    );
    if (events.length === 1 && ends === undefined && to !== undefined && this.#chance(0.7)) {
      this.#events.push({ debit: from!, credit: to, amount: 0, flags: 0, timeout: 0 });
      return { ...requestOf(this.#events), idOf: row };
    }
    const member = this.#random.below(events.length);
    return this.#addTwin(events[member]!, { row, member })
      ? requestOf(this.#events)
      : this.#repeat();
  }

  /**
   * Adds a twin of an event: another transfer with the same id and either the same debit account or
   * both accounts swapped, so that one unit sees both. Returns whether it did. An id gets at most
   * one twin, and that of a post or void none.
   */
  #addTwin({ debit, credit, ends, idOf }: NewEvent, place: EventRef): boolean {
    const key = `${place.row}.${place.member}`;
    const transfer = this.#transfer();
    if (closes(transfer) || ends !== undefined || idOf !== undefined || this.#twinned.has(key))
      return false;
    this.#twinned.add(key);
    const other = this.#random.pick(this.#among.filter((account) => account !== debit));
    const isReversed =
      this.#among.includes(debit) && this.#among.includes(credit) && this.#chance(0.6);
    const sides = isReversed ? { debit: credit, credit: debit } : { debit, credit: other };
    // A twin is never pending, so that no post or void of the id finds unexpected accounts.
    const flags = transfer.flags & ~Flag.pending;
    this.#events.push({ ...transfer, flags, timeout: 0, ...sides, idOf: place });
    return true;
  }

  /** Draws a read, preferably of accounts or transfers with a write in flight. */
  #read(): NewRequest {
    const { clashing, outcome, transfers } = this.#requests;
    if (clashing.size > 0 && this.#chance(0.2))
      return this.#find(this.#random.pick([...clashing].slice(-RECENT)), false);
    const open = this.#recent.filter((row) => outcome[row] === Outcome.open);
    const of = this.#random.pick(open.length > 0 ? open : this.#recent);
    const isConsistent = this.#chance(this.#plan.consistent ?? 0);
    const kind = this.#random.pick([
      RequestKind.getAccount,
      RequestKind.statement,
      RequestKind.getTransfers,
    ]);
    if (kind === RequestKind.getTransfers) {
      const chain = open.findLast((row) => transfers[row]! > 1);
      return this.#find(isConsistent ? (chain ?? of) : of, isConsistent);
    }
    const event = this.#random.pick(this.#requests.details.get(of)!.events!);
    const sides = [event.credit, event.debit].filter((one) => this.#among.includes(one));
    const debit = (this.#chance(0.7) ? sides[0] : sides[1]) ?? this.#random.pick(this.#among);
    const read = { ...requestAbout(kind, debit), target: of };
    if (!isConsistent) return read;
    return {
      ...read,
      isConsistent,
      accounts: sides.length > 1 && this.#chance(0.4) ? sides : this.#among,
    };
  }

  #find(of: number, isConsistent: boolean): NewRequest {
    const debit = this.#requests.debit[of]!;
    return { ...requestAbout(RequestKind.getTransfers, debit), target: of, isConsistent };
  }

  #amount(): number {
    return AMOUNT_STEP * (1 + this.#random.below(10));
  }

  #chance(share: number): boolean {
    return this.#random.chance(share);
  }
}

function closes({ flags }: NewEvent): boolean {
  return hasAny(flags, CLOSING);
}
