import type { LoadPlan, RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { LoadAccounts } from './accounts.ts';
import { CLIENTS } from './clients.ts';
import { ComplianceMix } from './compliance.ts';
import { ContendedMix } from './contended.ts';
import { NEW_ACCOUNTS_MAX } from './new-accounts.ts';
import { PendingPool } from './pending-pool.ts';
import { accountSampler, type DrawAccount } from './popularity.ts';
import { isServed } from './request-log.ts';
import {
  type NewRequest,
  NO_ROW,
  RequestKind,
  type RequestSource,
  type RequestTable,
  requestAbout,
} from './requests.ts';
import { CHAIN_MAX } from './wire.ts';

const AMOUNT_MAX = 100;
/**
 * Fraction of two-phase requests that post or void an earlier pending transfer. Pending transfers
 * that nobody resolves are left to expire.
 */
const RESOLVING = 0.45;
const VOIDS = 0.25;
const PARTIAL_POSTS = 0.5;
/** Fraction of cross-unit chains that post or void one of the newest pending transfers. */
const ENDING = 0.5;
/**
 * Fraction of the chains that resolve a pending transfer or open accounts which are followed at
 * once by a rival: a second request that races to do the same.
 */
const RIVALS = 0.3;
const TIMEOUT_S_MIN = 1;
const TIMEOUT_S_MAX = 8;
const SHORT_TIMEOUTS = 0.5;
/**
 * Timeout of pending transfers in the 'bank day' load, whose payments come in one burst per minute.
 * With 2 minutes they expire during a burst, and the time between bursts stays idle.
 */
const TIMEOUT_S_OF_DAY = 120;
const STATEMENTS = 0.5;
/**
 * Number of newest requests, usually still in flight, from which a deliberately duplicated id is
 * taken.
 */
const CLASH_ROWS = 4;
/**
 * Half of all repeats pick from this number of newest requests, which the servers should still have
 * in memory.
 */
const RECENT = 2_000;
const TRIES = 4;
/** Number of the one client that sends all imports, so that they arrive in timestamp order. */
const IMPORTER = 0;

interface PendingTransfer {
  readonly row: number;
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
}

export function mixOf(
  plan: RunPlan,
  accounts: LoadAccounts,
  requests: RequestTable,
): RequestSource {
  const mix = new (plan.load.contended === true ? ContendedMix : RequestMix)(
    plan,
    accounts,
    requests,
  );
  return (plan.load.notes ?? 0) > 0 ? new ComplianceMix(mix, plan, accounts, requests) : mix;
}

/**
 * Draws the requests of an ordinary load, with each kind in the proportion that the plan specifies.
 */
export class RequestMix {
  readonly #plan: LoadPlan;
  readonly #accounts: LoadAccounts;
  readonly #requests: RequestTable;
  readonly #random: Random;
  readonly #drawDebit: DrawAccount;
  readonly #pendings: PendingPool;
  #rival: NewRequest | null = null;
  /**
   * Reads of just-acknowledged transfers, which test read-your-writes. They are sent before any
   * newly drawn request.
   */
  readonly #readBacks: NewRequest[] = [];
  /** End of the import phase: requests that fall due earlier import historical transfers. */
  readonly #importEndMs: number;
  readonly #spareFromMs: number;
  #avoidsSpares = false;

  constructor(
    { load: plan, seed, durationMs }: Pick<RunPlan, 'load' | 'seed' | 'durationMs'>,
    accounts: LoadAccounts,
    requests: RequestTable,
  ) {
    this.#plan = plan;
    this.#importEndMs = (plan.imports ?? 0) * durationMs;
    this.#spareFromMs = (plan.spareRests ?? 0) * durationMs;
    this.#accounts = accounts;
    this.#requests = requests;
    this.#random = new Random(seed, 'requests');
    const { chains, wideChains = 0 } = plan;
    this.#pendings = new PendingPool(requests, this.#random, chains > 0 && wideChains > 0);
    const random = new Random(seed, 'popularity');
    const draw = accountSampler(plan.popularity, accounts.count, random);
    this.#drawDebit = () => this.#inUse(draw());
  }

  #inUse(account: number): number {
    return this.#avoidsSpares ? this.#accounts.unchosen(account) : account;
  }

  /** Draws the request that falls due at `dueMs`, in ms from the start of the load. */
  next(dueMs: number): NewRequest {
    this.#avoidsSpares = dueMs < this.#spareFromMs;
    const request = this.#draw(dueMs);
    const { idClashes = 0 } = this.#plan;
    if (idClashes === 0 || !this.#random.chance(idClashes)) return request;
    const idOf = this.#requests.count - 1 - this.#random.below(CLASH_ROWS);
    const isNew = request.repeatOf === undefined && request.transfers !== 0;
    return isNew && idOf >= 0 && this.#hasOwnId(idOf) ? { ...request, idOf } : request;
  }

  #hasOwnId(row: number): boolean {
    const { again, details, idOf, transfers } = this.#requests;
    return !details.has(row) && transfers[row]! > 0 && again[row] === NO_ROW && idOf[row] === row;
  }

  #draw(dueMs: number): NewRequest {
    const rival = this.#rival;
    this.#rival = null;
    if (rival !== null) return rival;
    const readBack = this.#readBacks.shift();
    if (readBack !== undefined) return readBack;
    if (dueMs < this.#importEndMs) return this.#import();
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

  /**
   * Call it when a request has succeeded. A pending transfer can then be resolved, and a write may
   * be read back.
   */
  booked(row: number): void {
    this.#pendings.booked(row);
    const { readBacks = 0 } = this.#plan;
    if (readBacks > 0 && this.#requests.transfers[row]! > 0 && this.#random.chance(readBacks)) {
      this.#readBack(row);
    }
  }

  /**
   * Queues reads of a just-booked transfer and of its account, from clients in the two other zones
   * and so through two other servers.
   */
  #readBack(row: number): void {
    const { client, debit, credit } = this.#requests;
    const account = debit[row]! < this.#accounts.count ? debit[row]! : credit[row]!;
    const read = { debit: account, credit: account, amount: 0, transfers: 0 };
    const [next, other] = [1, 2].map((steps) => (client[row]! + steps) % CLIENTS);
    this.#readBacks.push(
      { ...read, kind: this.#kindOfRead(), client: next! },
      {
        ...read,
        kind: RequestKind.getTransfers,
        target: this.#requests.origin(row),
        client: other!,
      },
    );
  }

  #transfer(): NewRequest {
    return { kind: RequestKind.transfer, ...this.#drawSides(), amount: this.#amount() };
  }

  /**
   * Draws an import of a historical transfer. One client sends them all in order, because a unit
   * refuses an import that is older than its newest booking.
   */
  #import(): NewRequest {
    const requests = this.#requests;
    requests.importEnd = requests.count + 1;
    const random = this.#random;
    if (this.#pendings.count > 0 && random.chance(RESOLVING)) {
      return { ...this.#end(this.#pendings.takeAny()), client: IMPORTER };
    }
    const { transfer, pending, balancingBoth } = RequestKind;
    const kind = [transfer, transfer, pending, balancingBoth][random.below(4)]!;
    return { kind, ...this.#drawAccounts(), amount: this.#amount(), client: IMPORTER };
  }

  /**
   * Draws the two accounts of a transfer. Sometimes one is the bank's spread (sharded) account, as
   * for a fee, or an account that does not exist.
   */
  #drawSides(): { debit: number; credit: number } {
    const { spread = 0, nobodys = 0 } = this.#plan;
    if (nobodys > 0 && this.#random.chance(nobodys)) {
      const [account, { missing: absent }] = [this.#drawDebit(), this.#accounts];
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
    const other = crosses ? this.#inOtherUnit(debit) : debit;
    return { debit, credit: other === debit ? this.#inSameUnit(debit) : other };
  }

  /**
   * Draws another account in the same unit as `debit`. Returns `debit` if the unit has no other.
   */
  #inSameUnit(debit: number): number {
    const own = this.#accounts.ofUnit[this.#accounts.unitOf[debit]!]!;
    if (own.length < 2) return debit;
    const at = this.#random.below(own.length - 1);
    // If the draw hits the debit account, use the last account, which the draw leaves out.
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
    const ends = { debit, credit, target: of, omitsAccounts: isUnnamed };
    if (random.chance(VOIDS)) return { kind: RequestKind.void, ...ends, amount };
    const posted = random.chance(PARTIAL_POSTS) ? random.below(amount + 1) : amount;
    return { kind: RequestKind.post, ...ends, amount: posted };
  }

  /**
   * Draws a balancing or closing transfer. Half of them balance both sides, because only those need
   * the other unit to determine the amount. A closing transfer expires after 1 s, because a closed
   * account refuses everything.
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
    // Swap the sides: popular accounts pay more than they get, so a balance to move is left only in
    // the other direction.
    return { kind, debit: credit, credit: debit, amount: this.#amount(), timeout };
  }

  #chain(): NewRequest {
    const transfers = 2 + this.#random.below(CHAIN_MAX - 1);
    if (this.#goesWide()) return this.#wideChain(transfers);
    const debit = this.#drawDebit();
    const credit = this.#inSameUnit(debit);
    if (credit === debit) return this.#transfer();
    const { wideChains = 0 } = this.#plan;
    const kind = wideChains > 0 ? this.#kindOfChain(transfers) : RequestKind.chain;
    return { kind, debit, credit, amount: this.#amount(), transfers };
  }

  /**
   * Draws a cross-unit chain. Its main transfer is an ordinary one, a pending one, or the post or
   * void of an earlier one.
   */
  #wideChain(transfers: number): NewRequest {
    const random = this.#random;
    if (this.#pendings.count > 0 && random.chance(ENDING)) {
      const end = this.#end(this.#pendings.takeRecent());
      if (random.chance(RIVALS)) this.#rival = { ...end, transfers: CHAIN_MAX };
      return { ...end, transfers };
    }
    const debit = this.#drawDebit();
    const credit = this.#inOtherUnit(debit);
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

  /**
   * Draws an account in another unit than `account`. May return `account` itself if only one unit
   * is in use.
   */
  #inOtherUnit(account: number): number {
    const others = this.#accounts.notOfUnit[this.#accounts.unitOf[account]!]!;
    return others.length === 0 ? account : this.#inUse(this.#random.pick(others));
  }

  /**
   * Draws a request that creates 2 or more accounts. Its `debit` is an existing account: if that
   * was placed in a nearly empty unit kept for growth, so are some of the new ones.
   */
  #newAccounts(): NewRequest {
    const account = this.#drawDebit();
    const amount = 2 + this.#random.below(NEW_ACCOUNTS_MAX - 1);
    const chain = { ...requestAbout(RequestKind.accounts, account), amount };
    if (this.#random.chance(RIVALS)) this.#rival = { ...chain, target: this.#requests.count };
    return chain;
  }

  #read(): NewRequest {
    const account = this.#drawDebit();
    return requestAbout(this.#kindOfRead(), account);
  }

  #kindOfRead(): RequestKind {
    return this.#random.chance(STATEMENTS) ? RequestKind.statement : RequestKind.getAccount;
  }

  /**
   * Draws a repeat of an earlier write that has been answered. Returns null if a few tries find
   * none.
   */
  #repeat(): NewRequest | null {
    const requests = this.#requests;
    const { count } = requests;
    const random = this.#random;
    const recent = random.chance(0.5) ? Math.min(count, RECENT) : count;
    for (let attempt = 0; attempt < TRIES && count > 0; attempt += 1) {
      const row = requests.origin(count - 1 - random.below(recent));
      if (isServed(requests, row) && !requests.isRead(row)) return requests.repeatOf(row);
    }
    return null;
  }
}
