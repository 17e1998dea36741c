import type { LoadPlan, Plan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { Accounts } from './accounts.ts';
import { CLIENTS } from './clients.ts';
import { ComplianceMix } from './compliance.ts';
import { ContendedMix } from './contended.ts';
import { NEW_ACCOUNTS_MAX } from './new-accounts.ts';
import { Pendings } from './pendings.ts';
import { type DrawAccount, popularity } from './popularity.ts';
import { Outcome } from './request-log.ts';
import { type NewRequest, NONE, RequestKind, type Requests } from './requests.ts';
import { CHAIN_MAX } from './wire.ts';

const AMOUNT_MAX = 100;
/**
 * This share of two-phase requests resolves an earlier pending transfer. Some of those that nobody
 * resolves expire.
 */
const RESOLVING = 0.45;
const VOIDS = 0.25;
const PARTIAL_POSTS = 0.5;
/** This share of chains over units ends one of the newest pending transfers. */
const ENDING = 0.5;
/**
 * This share of chains that end something or open accounts is followed at once by another one for
 * the same.
 */
const RIVALS = 0.3;
const TIMEOUT_S_MIN = 1;
const TIMEOUT_S_MAX = 8;
const SHORT_TIMEOUTS = 0.5;
/**
 * Payments of a bank's day come each minute. With two minutes a pending transfer expires while
 * others come, and the time between is idle.
 */
const TIMEOUT_S_OF_DAY = 120;
const STATEMENTS = 0.5;
/**
 * A client uses the id of one of so many last requests by mistake, which are still under way as a
 * rule.
 */
const CLASH_ROWS = 4;
/** Half of the repetitions are of the last so many requests, which memory still holds. */
const RECENT = 2_000;
const TRIES = 4;
/** One client brings in the past, so that it comes in order. */
const IMPORTER = 0;

interface PendingTransfer {
  readonly row: number;
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
}

/** Draws the requests of a load, and is told of each that a client knows to be booked. */
export type RequestSource = Pick<Mix, 'next' | 'booked'>;

export function mixOf(plan: Plan, accounts: Accounts, requests: Requests): RequestSource {
  const mix = new (plan.load.contended === true ? ContendedMix : Mix)(plan, accounts, requests);
  return (plan.load.notes ?? 0) > 0 ? new ComplianceMix(mix, plan, accounts, requests) : mix;
}

export class Mix {
  readonly #plan: LoadPlan;
  readonly #accounts: Accounts;
  readonly #requests: Requests;
  readonly #random: Random;
  readonly #drawDebit: DrawAccount;
  readonly #pendings: Pendings;
  #rival: NewRequest | null = null;
  /** Requests that were just booked are read before anything else is asked. */
  readonly #readBacks: NewRequest[] = [];
  /** All requests that fall due before this time are of the past. */
  readonly #nowFromMs: number;
  readonly #spareFromMs: number;
  #doSpareUnitsRest = false;

  constructor(
    { load: plan, seed, durationMs }: Pick<Plan, 'load' | 'seed' | 'durationMs'>,
    accounts: Accounts,
    requests: Requests,
  ) {
    this.#plan = plan;
    this.#nowFromMs = (plan.imports ?? 0) * durationMs;
    this.#spareFromMs = (plan.spareRests ?? 0) * durationMs;
    this.#accounts = accounts;
    this.#requests = requests;
    this.#random = new Random(seed, 'requests');
    const { chains, wideChains = 0 } = plan;
    this.#pendings = new Pendings(requests, this.#random, chains > 0 && wideChains > 0);
    const random = new Random(seed, 'popularity');
    const draw = popularity(plan.popularity, accounts.count, random);
    this.#drawDebit = () => this.#inUse(draw());
  }

  #inUse(account: number): number {
    return this.#doSpareUnitsRest ? this.#accounts.unchosen(account) : account;
  }

  /** A request may depend on `dueMs`, the time at which it falls due. */
  next(dueMs: number): NewRequest {
    this.#doSpareUnitsRest = dueMs < this.#spareFromMs;
    const request = this.#draw(dueMs);
    const { idClashes = 0 } = this.#plan;
    if (idClashes === 0 || !this.#random.chance(idClashes)) return request;
    const idOf = this.#requests.count - 1 - this.#random.below(CLASH_ROWS);
    const isNew = request.again === undefined && request.transfers !== 0;
    return isNew && idOf >= 0 && this.#hasOwnId(idOf) ? { ...request, idOf } : request;
  }

  #hasOwnId(row: number): boolean {
    const { again, asked, idOf, transfers } = this.#requests;
    return !asked.has(row) && transfers[row]! > 0 && again[row] === NONE && idOf[row] === row;
  }

  #draw(dueMs: number): NewRequest {
    const rival = this.#rival;
    this.#rival = null;
    if (rival !== null) return rival;
    const readBack = this.#readBacks.shift();
    if (readBack !== undefined) return readBack;
    if (dueMs < this.#nowFromMs) return this.#ofPast();
    const { repeats, twoPhase, chains, reads, special = 0, newAccounts = 0 } = this.#plan;
    const expiring = this.#pendings.takeExpiring(dueMs);
    if (expiring !== null) return { ...this.#end(expiring), transfers: CHAIN_MAX };
    let point = this.#random.next() / 0x1_0000_0000;
    if (point < repeats) return this.#repeat() ?? this.#transfer();
    point -= repeats;
    if (point < twoPhase) return this.#twoPhase();
    point -= twoPhase;
    if (point < chains) return this.#chain();
    point -= chains;
    if (point < reads) return this.#read();
    point -= reads;
    if (point < special) return this.#special();
    point -= special;
    return point < newAccounts ? this.#newAccounts() : this.#transfer();
  }

  /** The load tells of each request that a client knows to be booked. */
  booked(row: number): void {
    this.#pendings.booked(row);
    const { readBacks = 0 } = this.#plan;
    if (readBacks > 0 && this.#requests.transfers[row]! > 0 && this.#random.chance(readBacks)) {
      this.#readBack(row);
    }
  }

  /**
   * Asks clients of the two other zones, and so two other servers, for the transfer and for its
   * account.
   */
  #readBack(row: number): void {
    const { client, debit, credit } = this.#requests;
    const account = debit[row]! < this.#accounts.count ? debit[row]! : credit[row]!;
    const read = { debit: account, credit: account, amount: 0, transfers: 0 };
    const [next, other] = [1, 2].map((steps) => (client[row]! + steps) % CLIENTS);
    this.#readBacks.push(
      { ...read, kind: this.#kindOfRead(), client: next! },
      { ...read, kind: RequestKind.find, of: this.#requests.origin(row), client: other! },
    );
  }

  #transfer(): NewRequest {
    return { kind: RequestKind.transfer, ...this.#drawSides(), amount: this.#amount() };
  }

  /** Imports must come in the order of time: a unit refuses what is older than its newest row. */
  #ofPast(): NewRequest {
    const requests = this.#requests;
    requests.firstOfNow = requests.count + 1;
    const random = this.#random;
    if (this.#pendings.count > 0 && random.chance(RESOLVING)) {
      return { ...this.#end(this.#pendings.takeAny()), client: IMPORTER };
    }
    const { transfer, pending, balancingBoth } = RequestKind;
    const kind = [transfer, transfer, pending, balancingBoth][random.below(4)]!;
    return { kind, ...this.#drawAccounts(), amount: this.#amount(), client: IMPORTER };
  }

  /**
   * Some transfers are a fee that goes to the spread account, or money that comes from it, and some
   * name nobody's account.
   */
  #drawSides(): { debit: number; credit: number } {
    const { spread = 0, nobodys = 0 } = this.#plan;
    if (nobodys > 0 && this.#random.chance(nobodys)) {
      const [account, { nobodys: absent }] = [this.#drawDebit(), this.#accounts];
      return this.#random.chance(0.5)
        ? { debit: account, credit: absent }
        : { debit: absent, credit: account };
    }
    if (spread === 0 || !this.#random.chance(spread)) return this.#drawAccounts();
    const account = this.#drawDebit();
    const part = this.#accounts.partIn(this.#accounts.unitOf[account]!);
    return this.#random.chance(0.5)
      ? { debit: account, credit: part }
      : { debit: part, credit: account };
  }

  #drawAccounts(): { debit: number; credit: number } {
    const debit = this.#drawDebit();
    const { ofUnit, notOfUnit, unitOf } = this.#accounts;
    const unit = unitOf[debit]!;
    const others = notOfUnit[unit]!;
    const isAlone = ofUnit[unit]!.length < 2;
    const crosses = others.length > 0 && (isAlone || this.#random.chance(this.#plan.crossings));
    const other = crosses ? this.#stranger(debit) : debit;
    return { debit, credit: other === debit ? this.#neighbour(debit) : other };
  }

  /** A unit's only account is its own neighbour. */
  #neighbour(debit: number): number {
    const own = this.#accounts.ofUnit[this.#accounts.unitOf[debit]!]!;
    if (own.length < 2) return debit;
    const at = this.#random.below(own.length - 1);
    // The last account stands in for the debit account, which the draw must not give.
    return own[at] === debit ? own[own.length - 1]! : own[at]!;
  }

  #amount(): number {
    return 1 + this.#random.below(AMOUNT_MAX);
  }

  #twoPhase(): NewRequest {
    const random = this.#random;
    if (this.#pendings.count > 0 && random.chance(RESOLVING)) {
      return this.#end(this.#pendings.takeAny());
    }
    const amount = this.#amount();
    const timeout = this.#timeout();
    const pending = { kind: RequestKind.pending, ...this.#drawSides(), amount, timeout };
    const { earlyEnds = 0 } = this.#plan;
    if (earlyEnds > 0 && random.chance(earlyEnds)) {
      this.#rival = this.#endOf({ ...pending, row: this.#requests.count });
    }
    return pending;
  }

  #timeout(): number {
    if (this.#plan.shape === 'bank day') return TIMEOUT_S_OF_DAY;
    if (this.#random.chance(SHORT_TIMEOUTS)) return TIMEOUT_S_MIN;
    return TIMEOUT_S_MIN + this.#random.below(TIMEOUT_S_MAX - TIMEOUT_S_MIN + 1);
  }

  #end(row: number): NewRequest {
    const { debit, credit, amount } = this.#requests;
    return this.#endOf({ row, debit: debit[row]!, credit: credit[row]!, amount: amount[row]! });
  }

  #endOf({ row: of, debit, credit, amount }: PendingTransfer): NewRequest {
    const random = this.#random;
    const { unnamed = 0 } = this.#plan;
    const isUnnamed = unnamed > 0 && random.chance(unnamed);
    const ends = { debit, credit, of, isUnnamed };
    if (random.chance(VOIDS)) return { kind: RequestKind.void, ...ends, amount };
    const posted = random.chance(PARTIAL_POSTS) ? random.below(amount + 1) : amount;
    return { kind: RequestKind.post, ...ends, amount: posted };
  }

  /**
   * Half of these transfers balance both sides, since only theirs learn from the other unit how
   * much. An account is closed for a second at most: it refuses all transfers meanwhile.
   */
  #special(): NewRequest {
    const { balancingDebit, balancingCredit, balancingBoth } = RequestKind;
    const { pendingCredit, closingDebit, closingCredit } = RequestKind;
    const atOnce: RequestKind[] = [balancingDebit, balancingCredit, balancingBoth];
    const others = [balancingDebit, balancingCredit, pendingCredit, closingDebit, closingCredit];
    const isBoth = this.#random.chance(0.5);
    const kind = isBoth ? balancingBoth : this.#random.pick(others);
    const timeout = atOnce.includes(kind) ? 0 : TIMEOUT_S_MIN;
    const { debit, credit } = this.#drawSides();
    // Popular accounts pay more than they get, so that something is left to move only from the
    // others to them.
    return { kind, debit: credit, credit: debit, amount: this.#amount(), timeout };
  }

  #chain(): NewRequest {
    const transfers = 2 + this.#random.below(CHAIN_MAX - 1);
    if (this.#goesWide()) return this.#wideChain(transfers);
    const debit = this.#drawDebit();
    const credit = this.#neighbour(debit);
    if (credit === debit) return this.#transfer();
    const { wideChains = 0 } = this.#plan;
    const kind = wideChains > 0 ? this.#kindOfChain(transfers) : RequestKind.chain;
    return { kind, debit, credit, amount: this.#amount(), transfers };
  }

  /** The payment of a chain over units is plain, reserves, or ends what was reserved. */
  #wideChain(transfers: number): NewRequest {
    const random = this.#random;
    if (this.#pendings.count > 0 && random.chance(ENDING)) {
      const end = this.#end(this.#pendings.takeRecent());
      if (random.chance(RIVALS)) this.#rival = { ...end, transfers: CHAIN_MAX };
      return { ...end, transfers };
    }
    const debit = this.#drawDebit();
    const credit = this.#stranger(debit);
    if (credit === debit) return this.#transfer();
    const chain = { debit, credit, amount: this.#amount(), transfers };
    if (random.chance(0.5)) return { kind: this.#kindOfChain(transfers), ...chain };
    return { kind: RequestKind.pending, ...chain, timeout: TIMEOUT_S_MAX };
  }

  #kindOfChain(transfers: number): RequestKind {
    const { bothPhases, chain } = RequestKind;
    return transfers === CHAIN_MAX && this.#random.chance(0.5) ? bothPhases : chain;
  }

  #goesWide(): boolean {
    const { wideChains = 0 } = this.#plan;
    return wideChains > 0 && this.#random.chance(wideChains);
  }

  /** Where only one unit is in use, the account itself may come back. */
  #stranger(account: number): number {
    const others = this.#accounts.notOfUnit[this.#accounts.unitOf[account]!]!;
    return others.length === 0 ? account : this.#inUse(this.#random.pick(others));
  }

  /** The accounts are for somebody whose clients are near the drawn one. */
  #newAccounts(): NewRequest {
    const account = this.#drawDebit();
    const amount = 2 + this.#random.below(NEW_ACCOUNTS_MAX - 1);
    const { accounts: kind } = RequestKind;
    const chain = { kind, debit: account, credit: account, amount, transfers: 0 };
    if (this.#random.chance(RIVALS)) this.#rival = { ...chain, of: this.#requests.count };
    return chain;
  }

  #read(): NewRequest {
    const account = this.#drawDebit();
    const kind = this.#kindOfRead();
    return { kind, debit: account, credit: account, amount: 0, transfers: 0 };
  }

  #kindOfRead(): RequestKind {
    return this.#random.chance(STATEMENTS) ? RequestKind.statement : RequestKind.look;
  }

  /** Only a request that was answered is repeated. Null means that none was found. */
  #repeat(): NewRequest | null {
    const { count, transfers, outcome, kind, debit, credit, amount, timeout, of } = this.#requests;
    const random = this.#random;
    const recent = random.chance(0.5) ? Math.min(count, RECENT) : count;
    for (let attempt = 0; attempt < TRIES && count > 0; attempt += 1) {
      const row = this.#requests.origin(count - 1 - random.below(recent));
      const isAnswered = outcome[row] === Outcome.ok || outcome[row] === Outcome.refused;
      const isRead = transfers[row] === 0 && kind[row] !== RequestKind.accounts;
      if (!isAnswered || isRead) continue;
      return {
        kind: kind[row]! as RequestKind,
        debit: debit[row]!,
        credit: credit[row]!,
        amount: amount[row]!,
        timeout: timeout[row]!,
        transfers: transfers[row]!,
        of: of[row]!,
        again: row,
      };
    }
    return null;
  }
}
