import {
  AccountFlag,
  type EvenkeelClient,
  type NewAccount,
  type NewTransfer,
  type Topology,
  TransferFlag,
  unitOfAccount,
} from '../../client/index.ts';

/**
 * Code of the bridge accounts, the counterparts of all mirrored postings, in your chart of
 * accounts.
 */
export const BRIDGE = 9_900;
/** Transfer code for postings that are mirrored from the old core banking system. */
export const POSTING = 9_901;

export interface OldAccount {
  /** The account's number in the old core banking system, from 1 to 2^63 - 1. */
  readonly number: bigint;
  readonly code: number;
  readonly openedAt: Date;
}

/**
 * One line of the old core banking system's journal. A booking has one line for each of its
 * accounts.
 */
export interface Posting {
  /** The line's unique number in the journal, below 2^64. */
  readonly number: bigint;
  readonly account: bigint;
  /** Amount in minor units: positive for a credit, negative for a debit. */
  readonly amount: bigint;
  readonly bookedAt: Date;
  /** The posting's business day, such as 20260131. */
  readonly day: number;
}

/** A range of account numbers, including both ends. */
export type Range = readonly [first: bigint, last: bigint];

/** Your adapter for posting to the old core banking system. It must be idempotent by reference. */
export interface OldCore {
  post(reference: bigint, account: bigint, amount: bigint): Promise<'booked' | 'refused'>;
}

export interface Payment {
  /** The payment's id. Take it from `id()`, and keep it for every retry. */
  readonly id: bigint;
  readonly from: bigint;
  readonly to: bigint;
  readonly amount: bigint;
  readonly code: number;
  readonly day: number;
}

const EVENTS_AT_ONCE = 8_190;
const NS_PER_MS = 1_000_000n;
/** The earliest date that JavaScript can represent. */
const EARLIEST = new Date(-8.64e15);

/**
 * Returns the ledger's account id for an old account number. The number becomes the party (the high
 * 64 bits), so that accounts are spread over all units.
 */
export function idOf(number: bigint): bigint {
  return (number << 64n) | 1n;
}

/**
 * Migrates one ledger from an old core banking system, while both run side by side. Each posting is
 * booked against a bridge account in its own unit. That avoids cross-unit transfers, which would
 * slow the import and could overtake it. After a crash, every call can be repeated with the same
 * input, from its beginning.
 */
export class DualRun {
  readonly #client: EvenkeelClient;
  readonly #ledger: number;
  readonly #units: Topology['units'];
  /** Id of each unit's bridge account. */
  readonly #bridges = new Map<number, bigint>();
  readonly #moved: readonly Range[];

  /**
   * Pass the `units` of `topology()`. `moved` lists the account numbers that the old core has
   * handed over.
   */
  constructor(
    client: EvenkeelClient,
    { ledger, units, moved }: { ledger: number; units: Topology['units']; moved: readonly Range[] },
  ) {
    this.#client = client;
    this.#ledger = ledger;
    this.#units = units;
    this.#moved = moved;
    // Parties from 2^63 on are not old account numbers. Each unit's bridge takes the first that
    // hashes to it.
    for (let party = 2n ** 63n; this.#bridges.size < units.length; party += 1n) {
      const id = (party << 64n) | BigInt(ledger);
      const unit = unitOfAccount(units, id);
      if (!this.#bridges.has(unit)) this.#bridges.set(unit, id);
    }
  }

  /** Imports the bridge accounts and then all `accounts`, which must be sorted by opening time. */
  async importAccounts(accounts: AsyncIterable<OldAccount> | Iterable<OldAccount>): Promise<void> {
    const imported = { ledger: this.#ledger, flags: AccountFlag.imported };
    const stamp = stamper(0n);
    const bridges = [...this.#bridges.values()].map((id) => ({ id, code: BRIDGE }));
    await this.#create(
      bridges.map((one) => ({ ...one, ...imported, timestamp: stamp('a bridge', EARLIEST) })),
    );
    for await (const batch of batches(accounts)) {
      await this.#create(
        batch.map((one) => ({
          ...this.#account(one),
          ...imported,
          timestamp: stamp(`account ${one.number}`, one.openedAt),
        })),
      );
    }
  }

  /** Imports the journal with its original timestamps. The postings must be sorted by time. */
  async importPostings(postings: AsyncIterable<Posting> | Iterable<Posting>): Promise<void> {
    // The extra half millisecond puts a posting after an account that was opened at the same time.
    const stamp = stamper(NS_PER_MS / 2n);
    for await (const batch of batches(postings)) {
      await this.#book(
        batch.map((posting) => ({
          ...this.#transfer(posting),
          flags: TransferFlag.imported,
          timestamp: stamp(`posting ${posting.number}`, posting.bookedAt),
        })),
      );
    }
  }

  /**
   * Mirrors the accounts and postings that the old core has added since the import. Repeats are
   * harmless.
   */
  async mirror(accounts: readonly OldAccount[], postings: readonly Posting[]): Promise<void> {
    const stray = postings.find(({ account }) => this.#isMoved(account));
    if (stray !== undefined)
      throw new Error(`the old core has booked on account ${stray.account}, which has moved`);
    for await (const batch of batches(accounts))
      await this.#create(batch.map((account) => this.#account(account)));
    for await (const batch of batches(postings))
      await this.#book(batch.map((posting) => this.#transfer(posting)));
  }

  /**
   * Books each side of a payment in the system that owns its account, the debit first. Returns
   * false if the debit is refused. Throws if the credit is refused, which leaves the money on the
   * bridge account.
   */
  async pay(payment: Payment, oldCore: OldCore): Promise<boolean> {
    const { id, from, to, amount, code, day } = payment;
    const inLedger = async () => {
      const { ok } = await this.#client.transfer({
        id,
        debitAccountId: this.#isMoved(from) ? idOf(from) : this.#bridgeOf(to),
        creditAccountId: this.#isMoved(to) ? idOf(to) : this.#bridgeOf(from),
        amount,
        ledger: this.#ledger,
        code,
        userData32: day,
      });
      return ok;
    };
    // If both accounts have moved, the second call of `inLedger` finds the same transfer, and books
    // nothing.
    const book = async (account: bigint, change: bigint) =>
      this.#isMoved(account) ? inLedger() : (await oldCore.post(id, account, change)) === 'booked';
    if (!(await book(from, -amount))) return false;
    if (await book(to, amount)) return true;
    throw new Error(`payment ${id} has left account ${from}, and account ${to} has refused it`);
  }

  #isMoved(account: bigint): boolean {
    return this.#moved.some(([first, last]) => account >= first && account <= last);
  }

  #bridgeOf(account: bigint): bigint {
    return this.#bridges.get(unitOfAccount(this.#units, idOf(account)))!;
  }

  #account({ number, code }: OldAccount): NewAccount {
    return { id: idOf(number), ledger: this.#ledger, code, userData64: number };
  }

  #transfer({ number, account, amount, day }: Posting): NewTransfer {
    const [own, bridge] = [idOf(account), this.#bridgeOf(account)];
    return {
      // The id is derived from the journal line, so that no line is booked twice.
      id: (BigInt(this.#ledger) << 64n) | number,
      debitAccountId: amount < 0n ? own : bridge,
      creditAccountId: amount < 0n ? bridge : own,
      amount: amount < 0n ? -amount : amount,
      ledger: this.#ledger,
      code: POSTING,
      userData64: number,
      userData32: day,
    };
  }

  async #create(accounts: readonly NewAccount[]): Promise<void> {
    const results = await this.#client.createAccounts(accounts);
    const at = results.findIndex(({ ok }) => !ok);
    if (at >= 0) throw new Error(`account ${accounts[at]!.userData64}: ${results[at]!.status}`);
  }

  async #book(transfers: readonly NewTransfer[]): Promise<void> {
    const results = await this.#client.createTransfers(transfers);
    const at = results.findIndex(({ ok }) => !ok);
    if (at >= 0) throw new Error(`posting ${transfers[at]!.userData64}: ${results[at]!.status}`);
  }
}

/**
 * Returns a function that turns sorted times, which may repeat, into the strictly increasing
 * timestamps that the ledger requires. Times before 1970 are clamped to 1970.
 */
function stamper(offsetNs: bigint): (what: string, time: Date) => bigint {
  let [before, last] = [EARLIEST, 0n];
  return (what, time) => {
    if (Number.isNaN(time.getTime())) throw new Error(`${what}: its date is invalid`);
    if (time < before)
      throw new Error(`${what}: ${time.toJSON()} comes after ${before.toJSON()}; sort by time`);
    before = new Date(time);
    const exact = BigInt(Math.max(time.getTime(), 0)) * NS_PER_MS + offsetNs;
    last = exact > last ? exact : last + 1n;
    return last;
  };
}

async function* batches<T>(all: AsyncIterable<T> | Iterable<T>): AsyncGenerator<T[]> {
  let batch: T[] = [];
  for await (const one of all) {
    if (batch.push(one) < EVENTS_AT_ONCE) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}
