import { CLOSING, flagsOf } from '../../ledger/fields.ts';
import { TransferFlag as Flag, RECORD_WORDS } from '../../ledger/layout.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import type { RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import type { LoadAccounts } from './accounts.ts';
import { isServed } from './request-log.ts';
import {
  type NewEvent,
  type NewRequest,
  RequestKind,
  type RequestSource,
  type RequestTable,
  requestAbout,
  requestOf,
} from './requests.ts';
import type { WireEncoder } from './wire.ts';

const TRIES = 8;
const NEVER_POSTED = CLOSING;

/**
 * Wraps another request source, and mixes in requests about transfers of any age, to test
 * archiving: repeats, posts and voids, and reads.
 */
export class AnyAgeMix implements RequestSource {
  readonly #inner: RequestSource;
  readonly #plan: RunPlan;
  readonly #load: { requests: RequestTable; wire: WireEncoder; accounts: LoadAccounts };
  readonly #random: Random;

  constructor(
    inner: RequestSource,
    plan: RunPlan,
    load: { requests: RequestTable; wire: WireEncoder; accounts: LoadAccounts },
  ) {
    this.#inner = inner;
    this.#plan = plan;
    this.#load = load;
    this.#random = new Random(plan.seed, 'old requests');
  }

  next(dueMs: number): NewRequest {
    const { old = 0, imports = 0 } = this.#plan.load;
    if (dueMs >= imports * this.#plan.durationMs && this.#random.chance(old)) {
      const about = this.#random.pick([
        (row: number) => this.#repeat(row),
        (row: number) => this.#resolve(row),
        (row: number) => this.#read(row),
      ]);
      for (let tries = 0; tries < TRIES; tries += 1) {
        const row = this.#random.below(this.#load.requests.count + 1);
        const request = this.#isAnsweredWrite(row) ? about(this.#load.requests.origin(row)) : null;
        if (request !== null) return request;
      }
    }
    return this.#inner.next(dueMs);
  }

  booked(row: number): void {
    this.#inner.booked(row);
  }

  /**
   * Whether a request is an answered write that others may refer to. One that needs its accounts to
   * itself is excluded.
   */
  #isAnsweredWrite(row: number): boolean {
    const { requests } = this.#load;
    const isAlone = requests.details.get(row)?.isAlone === true;
    return isServed(requests, row) && requests.transfers[row]! > 0 && !isAlone;
  }

  #repeat(row: number): NewRequest {
    const { requests } = this.#load;
    return { ...requests.repeatOf(row), ...requests.details.get(row), repeatOf: row };
  }

  /**
   * Draws a post or void of a random transfer of the earlier request with index `row`, or returns
   * null if that was not sent as pending. It may be open, resolved or refused by now. Sometimes a
   * payment precedes the post or void in a chain.
   */
  #resolve(row: number): NewRequest | null {
    const [{ requests, wire }, random] = [this.#load, this.#random];
    const member = random.below(requests.transfers[row]!);
    const flags = flagsOf(wire.records(row), member * RECORD_WORDS);
    if ((flags & Flag.pending) === 0) return null;
    const [debit, credit] = [wire.debitOf(row, member), wire.creditOf(row, member)];
    const isPost = (flags & NEVER_POSTED) === 0 && random.chance(0.5);
    const end: NewEvent = {
      debit,
      credit,
      amount: Number(isPost),
      timeout: 0,
      ends: { row, member },
      flags: isPost ? Flag.postPendingTransfer : Flag.voidPendingTransfer,
      omitsAccounts: random.chance(0.5),
    };
    const payment = { debit: credit, credit: debit, amount: 1, flags: Flag.linked, timeout: 0 };
    return requestOf(random.chance(0.3) ? [payment, end] : [end]);
  }

  /**
   * Draws a lookup of an earlier request's transfers, or a statement from their time on. Returns
   * null if its debit account is not a customer's.
   */
  #read(of: number): NewRequest | null {
    const { accounts, requests, wire } = this.#load;
    const debit = requests.debit[of]!;
    if (debit >= accounts.count) return null;
    if (this.#random.chance(0.5))
      return { ...requestAbout(RequestKind.getTransfers, debit), target: of };
    const since = BigInt(wire.wallMsOf(of)) * NS_PER_MS;
    return { ...requestAbout(RequestKind.statement, debit), since };
  }
}
