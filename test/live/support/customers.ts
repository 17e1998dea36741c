import { expect } from 'vitest';
import {
  type Account,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
  pending,
  post,
  TransferFlag,
  voidOf,
} from '../../../client/index.ts';
import { until } from '../../../live/until.ts';
import { UNITS } from './cluster.ts';
import { balanceOf, idIn, NO_OVERDRAFT, openBank, openPlaced, payment } from './placed-accounts.ts';

const DEPOSIT = 1_000_000n;
const CUSTOMERS_A_CLIENT = 8;
const WAIT_MS = 60_000;
/** With these links every customer has a crossing open nearly all the time. */
export const SLOW_LINKS = [{ from: '*', to: '*', delayMs: 15 }];

/** Books transfers between units of every kind, and keeps the balances that must come of them. */
export class Customers {
  readonly balances: Map<bigint, bigint>;
  /** How many rounds of all kinds are through. */
  #rounds = 0;
  #count = 0;
  readonly #accounts: readonly bigint[];

  private constructor(accounts: readonly bigint[]) {
    this.#accounts = accounts;
    this.balances = new Map(accounts.map((account) => [account, DEPOSIT]));
  }

  static async open(client: EvenkeelClient): Promise<Customers> {
    await openBank(client);
    const openings = Array.from({ length: 3 * UNITS }, (_, i) => {
      const opening = { unit: (i % UNITS) + 1, flags: NO_OVERDRAFT, balance: DEPOSIT };
      return [`account ${i}`, opening] as const;
    });
    return new Customers(Object.values(await openPlaced(client, Object.fromEntries(openings))));
  }

  /** Keeps booking through all clients while `work` runs. */
  async bookDuring(clients: readonly EvenkeelClient[], work: () => Promise<void>): Promise<void> {
    const over = new AbortController();
    this.#count = clients.length * CUSTOMERS_A_CLIENT;
    await Promise.all([
      work().finally(() => over.abort()),
      ...Array.from({ length: this.#count }, (_, i) =>
        this.#keepBooking(clients[i % clients.length]!, i, over.signal),
      ),
    ]);
  }

  /** Waits for about a round of each customer, and for a moment with open crossings. */
  async untilBusy(client: EvenkeelClient): Promise<void> {
    const goal = this.#rounds + this.#count;
    await until('customers to book on', WAIT_MS, () => this.#rounds >= goal);
    await until('open crossings', WAIT_MS, async () => {
      return (await client.openCrossings({ unit: 1 })).crossings.length > 0;
    });
  }

  /** Checks the balances once nothing is pending, and gives the accounts. */
  async check(client: EvenkeelClient): Promise<Account[]> {
    const ids = [...this.balances.keys()];
    await until('the last holds to expire', WAIT_MS, async () => {
      const now = await client.lookupAccounts(ids);
      return now.every((one) => one.debitsPending + one.creditsPending === 0n);
    });
    const booked = await client.lookupAccounts(ids);
    expect(booked.map(balanceOf)).toEqual([...this.balances.values()]);
    expect((await client.trialBalance()).wrong).toEqual([]);
    return booked;
  }

  /** Accounts that follow each other are in different units. */
  accountsFrom(first: number): [bigint, bigint, bigint] {
    const at = (step: number) => this.#accounts[(first + step) % this.#accounts.length]!;
    return [at(0), at(1), at(2)];
  }

  async book(client: EvenkeelClient, ...members: NewTransfer[]): Promise<void> {
    const results = await client.createTransfers(chain(members));
    expect(isChainDone(results), results.map(({ status }) => status).join()).toBe(true);
    for (const { debitAccountId, creditAccountId, amount, flags = 0 } of members) {
      if ((flags & TransferFlag.pending) !== 0) continue;
      this.balances.set(debitAccountId, this.balances.get(debitAccountId)! - amount);
      this.balances.set(creditAccountId, this.balances.get(creditAccountId)! + amount);
    }
  }

  /** Each customer begins with another kind, so that all kinds are under way at any time. */
  async #keepBooking(client: EvenkeelClient, customer: number, signal: AbortSignal): Promise<void> {
    const [a, b, c] = this.accountsFrom(customer);
    const book = (...members: NewTransfer[]) => this.book(client, ...members);
    const held = async (timeout = 0) => {
      const hold = pending(payment(a, b, 20n), timeout);
      await book(hold);
      return hold;
    };
    const nobody = await idIn(client, (customer % UNITS) + 1);
    const kinds = [
      () => book(payment(a, b, 3n)),
      async () => book(post(await held(), { id: id(), amount: 11n })),
      async () => book(voidOf(await held(), { id: id() })),
      () => held(1),
      () => book(payment(a, b, 7n), payment(b, c, 5n)),
      async () => book(post(await held(), { id: id(), amount: 20n }), payment(b, c, 1n)),
      async () => expect((await client.transfer(payment(b, nobody, 9n))).ok).toBe(false),
    ];
    for (let turn = customer; !signal.aborted; turn += 1) {
      await kinds[turn % kinds.length]!();
      if (turn % kinds.length === 0) this.#rounds += 1;
    }
  }
}
