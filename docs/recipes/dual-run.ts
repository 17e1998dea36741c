import {
  AccountFlag,
  type EvenkeelClient,
  type NewAccount,
  type NewTransfer,
  type Topology,
  TransferFlag,
  unitOfAccount,
} from '../../client/index.ts';

/** The codes in your charts for the bridge accounts, and for what the old core has booked. */
export const BRIDGE = 9_900;
export const POSTING = 9_901;

export interface OldAccount {
  /** The account's number in the old core, from 1 on and below 2^63. */
  readonly number: bigint;
  readonly code: number;
  readonly openedAt: Date;
}

/** One line of the old core's journal: a booking has one for each of its accounts. */
export interface Posting {
  /** The line's number in the journal, below 2^64. It is never used again. */
  readonly number: bigint;
  readonly account: bigint;
  /** A credit is positive, and a debit negative. */
  readonly amount: bigint;
  readonly bookedAt: Date;
  /** The business day for which it counts, such as 20260131. */
  readonly day: number;
}

/** Both numbers are included. */
export type Range = readonly [first: bigint, last: bigint];

/** Your way to post to the old core. Posting the same reference again must book nothing. */
export interface OldCore {
  post(reference: bigint, account: bigint, amount: bigint): Promise<'booked' | 'refused'>;
}

export interface Payment {
  /** Choose it with `id()`, and keep it for every retry. */
  readonly id: bigint;
  readonly from: bigint;
  readonly to: bigint;
  readonly amount: bigint;
  readonly code: number;
  readonly day: number;
}

const EVENTS_AT_ONCE = 8_190;
const NS_PER_MS = 1_000_000n;
/** No date is earlier than this. */
const EARLIEST = new Date(-8.64e15);

/** The number is the party of the id, so that accounts spread over all units. */
export function idOf(number: bigint): bigint {
  return (number << 64n) | 1n;
}

/**
 * Brings one ledger over from an old core. Each posting is booked against a bridge account in its
 * own unit. So nothing crosses between units, which would slow the import and could overtake it.
 * Every call may be made again after a crash, with the same input from its beginning.
 */
export class DualRun {
  readonly #client: EvenkeelClient;
  readonly #ledger: number;
  readonly #units: Topology['units'];
  /** The ids of the bridge accounts, by unit. */
  readonly #bridges = new Map<number, bigint>();
  readonly #moved: readonly Range[];

  /** `units` are those of `topology()`. `moved` are the accounts that the old core has given up. */
  constructor(
    client: EvenkeelClient,
    { ledger, units, moved }: { ledger: number; units: Topology['units']; moved: readonly Range[] },
  ) {
    this.#client = client;
    this.#ledger = ledger;
    this.#units = units;
    this.#moved = moved;
    // Parties from 2^63 on are no old numbers. The first that falls into a unit has its bridge.
    for (let party = 2n ** 63n; this.#bridges.size < units.length; party += 1n) {
      const id = (party << 64n) | BigInt(ledger);
      const unit = unitOfAccount(units, id);
      if (!this.#bridges.has(unit)) this.#bridges.set(unit, id);
    }
  }

  /** Imports all accounts, which come in the order of their opening, and the bridges before them. */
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

  /** Imports the journal under its own times. It comes in their order. */
  async importPostings(postings: AsyncIterable<Posting> | Iterable<Posting>): Promise<void> {
    // Half a millisecond puts a posting behind an account that was opened at the same time.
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

  /** Repeats what the old core has done since the import. What was mirrored before may come again. */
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
   * Books each side of a payment where its account is at home, the debit first. Gives false if the
   * debit was refused. If the credit is refused this throws, and the money waits on the bridge.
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
    // The second call of `inLedger` for one payment finds its transfer, and books nothing.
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
      // The id follows from the journal, so that no line is booked twice.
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
 * Turns times that may repeat into timestamps that rise, as the ledger wants them. Its time begins
 * in 1970, and so does everything that is older.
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
