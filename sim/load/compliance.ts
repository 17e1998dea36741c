import { TransferFlag as Flag } from '../../ledger/layout.ts';
import type { RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { LoadAccounts } from './accounts.ts';
import {
  type EventRef,
  type NewEvent,
  type NewRequest,
  NOTE_READS,
  RequestKind,
  type RequestSource,
  type RequestTable,
  requestAbout,
  requestOf,
} from './requests.ts';

/** Fraction of requests that read the remittance information (notes) of transfers. */
const READS = 0.15;
/**
 * Number of newest writes, possibly still in flight, that most of the mixed-in requests refer to.
 */
const RECENT = 6;
const BLOCKS_MAX = 2;
const TIMEOUT_S = 1;
const SIDES = [Flag.blockingDebit, Flag.blockingCredit, Flag.blockingDebit | Flag.blockingCredit];

interface Block extends NewEvent {
  readonly ref: EventRef;
}

/**
 * Wraps another request source, and mixes in account freezes (blocks), and erasures and reads of
 * transfers' remittance information (notes).
 */
export class ComplianceMix implements RequestSource {
  readonly #inner: RequestSource;
  readonly #plan: RunPlan;
  readonly #accounts: LoadAccounts;
  readonly #requests: RequestTable;
  readonly #random: Random;
  /** Request indexes of all writes so far. */
  readonly #writes: number[] = [];
  /**
   * Request indexes of the writes whose remittance information (notes) the load has asked to erase.
   */
  readonly #erased: number[] = [];
  readonly #blocks: Block[] = [];

  constructor(inner: RequestSource, plan: RunPlan, accounts: LoadAccounts, requests: RequestTable) {
    this.#inner = inner;
    this.#plan = plan;
    this.#accounts = accounts;
    this.#requests = requests;
    this.#random = new Random(plan.seed, 'notes and blocks');
  }

  next(dueMs: number): NewRequest {
    const request = this.#drawExtra(dueMs) ?? this.#inner.next(dueMs);
    if (request.transfers !== 0) this.#writes.push(request.repeatOf ?? this.#requests.count);
    return request;
  }

  booked(row: number): void {
    this.#inner.booked(row);
  }

  #drawExtra(dueMs: number): NewRequest | null {
    if (this.#writes.length === 0) return null;
    const { erasures = 0, blocks = 0, imports = 0 } = this.#plan.load;
    const random = this.#random;
    if (random.chance(erasures)) {
      this.#erased.push(this.#pickWrite());
      return this.#about(RequestKind.erasure, this.#erased.at(-1)!);
    }
    if (random.chance(READS)) {
      const isErased = this.#erased.length > 0 && random.chance(0.3);
      const of = isErased ? this.#random.pick(this.#erased.slice(-RECENT)) : this.#pickWrite();
      return this.#about(this.#random.pick(NOTE_READS), of);
    }
    const isImport = dueMs < imports * this.#plan.durationMs;
    return !isImport && random.chance(blocks) ? this.#blockOrLift() : null;
  }

  #pickWrite(): number {
    return this.#random.pick(this.#random.chance(0.6) ? this.#writes.slice(-RECENT) : this.#writes);
  }

  #about(kind: RequestKind, of: number): NewRequest {
    return { ...requestAbout(kind, this.#accountOf(of)), target: of };
  }

  /**
   * Picks the debit or credit account of a request. One that not every client may use, such as an
   * account that does not exist or is reserved for one request at a time, is mapped to an ordinary
   * one.
   */
  #accountOf(row: number): number {
    const { debit, credit } = this.#requests;
    const { shared, count } = this.#accounts;
    return this.#random.pick([debit[row]!, credit[row]!]) % (shared.length || count);
  }

  /**
   * Draws a request that sets or lifts an account block (freeze). A block may be lifted before it
   * is acknowledged, lifted twice, or left to expire.
   */
  #blockOrLift(): NewRequest {
    const random = this.#random;
    const blocks = this.#blocks;
    if (random.below(BLOCKS_MAX) >= blocks.length)
      return requestOf([this.#block(this.#accountOf(this.#pickWrite()), 0)]);
    const { ref, flags, ...block } = random.chance(0.15) ? blocks[0]! : blocks.shift()!;
    const lift = {
      ...block,
      flags: (flags & ~Flag.pending) | Flag.voidPendingTransfer,
      timeout: 0,
      ends: ref,
      omitsAccounts: random.chance(this.#plan.load.unnamed ?? 0),
    };
    const [debit, credit] = [block.debit, this.#accountOf(this.#pickWrite())];
    if (debit === credit || random.chance(0.7)) return requestOf([lift]);
    // A seizure is one chain: lift the block, pay a creditor in any unit, and block the account
    // again.
    const payment = { debit, credit, amount: 10, flags: Flag.linked, timeout: 0 };
    return requestOf([
      { ...lift, flags: lift.flags | Flag.linked },
      payment,
      this.#block(debit, 2),
    ]);
  }

  #block(debit: number, member: number): NewEvent {
    const credit = this.#accounts.partIn(this.#accounts.unitOf[debit]!);
    const timeout = this.#random.chance(0.8) ? TIMEOUT_S : 0;
    const ofAmount = (this.#plan.load.overdrawing ?? 0) > 0 && this.#random.chance(0.5);
    const block = {
      debit,
      credit,
      amount: ofAmount ? this.#random.pick([10, 50, 200]) : 0,
      flags: Flag.pending | (ofAmount ? Flag.blockingAmount : this.#random.pick(SIDES)),
      timeout,
    };
    if (timeout === 0 || this.#random.chance(0.8))
      this.#blocks.push({ ...block, ref: { row: this.#requests.count, member } });
    return block;
  }
}
