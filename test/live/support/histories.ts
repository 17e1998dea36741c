// Short histories over several units that one sequential ledger cannot produce. Each function runs
// its history once on new accounts, and tells whether the servers produced the impossible outcome.

import { setTimeout as sleep } from 'node:timers/promises';
import {
  AMOUNT_ALL,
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
import {
  balanceOf,
  balancesOf,
  expectAllOk,
  idIn,
  NO_CREDIT,
  NO_OVERDRAFT,
  openPlaced,
  payment,
} from './placed-accounts.ts';

export interface Trial {
  /** Two clients, of different servers. */
  readonly one: EvenkeelClient;
  readonly other: EvenkeelClient;
  /** Gives a client of the server that leads the unit, whose calls take no slow link. */
  readonly beside: (unit: number) => EvenkeelClient;
  /** Three different units. */
  readonly units: readonly [number, number, number];
  /** Delay between the starts of two concurrent calls. */
  readonly lagMs: number;
  /** The options of reads that must show one moment. */
  readonly oneMoment: { readonly consistent?: boolean };
}

type History = (trial: Trial) => Promise<boolean>;

const { balancingDebit, closingDebit } = TransferFlag;
const funded = (unit: number) => ({ unit, flags: NO_OVERDRAFT, balance: 100n });
const sweep = (from: bigint, to: bigint) => payment(from, to, AMOUNT_ALL, balancingDebit);
const closing = (account: bigint, to: bigint) => pending(payment(account, to, 0n, closingDebit));
const sweepAndClose = (account: bigint, to: bigint) =>
  chain([sweep(account, to), closing(account, to)]);

function overlap<A, B>(
  { lagMs }: Pick<Trial, 'lagMs'>,
  first: Promise<A>,
  second: () => Promise<B>,
): Promise<[A, B]> {
  return Promise.all([first, sleep(lagMs).then(second)]);
}

/** Books the transfers as one chain, and tells whether `isWrong` held at any time meanwhile. */
async function seenDuring(
  trial: Trial,
  transfers: readonly NewTransfer[],
  isWrong: () => Promise<boolean>,
): Promise<boolean> {
  let isBooked = false;
  const booking = trial.one.createTransfers(chain(transfers)).finally(() => {
    isBooked = true;
  });
  const [results, wasSeen] = await overlap(trial, booking, async () => {
    do if (await isWrong()) return true;
    while (!isBooked);
    return false;
  });
  if (!isChainDone(results)) throw new Error(`not booked: ${results[0]!.status}`);
  return wasSeen;
}

/** `a` and `c` share a unit, and `b` and `d` another one, in which `nobody` would live. */
async function fourAccounts({ one, units: [x, y] }: Trial) {
  const openings = { a: funded(x), b: funded(y), c: funded(x), d: { unit: y } };
  return { ...(await openPlaced(one, openings)), nobody: await idIn(one, y) };
}

/** Reads one balance from the leader of its unit. */
async function balanceIn(trial: Trial, unit: number, account: bigint): Promise<bigint> {
  return balanceOf((await trial.beside(unit).lookupAccounts([account], trial.oneMoment))[0]!);
}

export const HISTORIES: Readonly<Record<string, History>> = {
  async 'a transfer to a mistyped account gets a covered one refused'(trial) {
    const { a, c, nobody } = await fourAccounts(trial);
    const results = await trial.one.createTransfers([
      payment(a, nobody, 100n),
      payment(a, c, 100n),
    ]);
    return !results[1]!.ok;
  },

  async 'an account is swept and closed, and keeps what a failed transfer had reserved'(trial) {
    const { a, c, nobody } = await fourAccounts(trial);
    await trial.one.createTransfers([payment(a, nobody, 40n), ...sweepAndClose(a, c)]);
    return (await balancesOf(trial.one, [a]))[0] !== 0n;
  },

  async 'an account is swept and closed, and a chain still pays into it'(trial) {
    const { a, b, c } = await fourAccounts(trial);
    const paying = chain([payment(c, a, 30n), payment(c, b, 1n)]);
    await overlap(trial, trial.one.createTransfers(paying), () =>
      trial.other.createTransfers(sweepAndClose(a, c)),
    );
    return (await balancesOf(trial.one, [a]))[0] !== 0n;
  },

  async 'two opposite sweeps of one request book 100 and 100'(trial) {
    const { a, b } = await fourAccounts(trial);
    expectAllOk(await trial.one.createTransfers([sweep(a, b), sweep(b, a)]));
    return (await balancesOf(trial.one, [a]))[0] !== 200n;
  },

  async 'a transfer cannot spend what an earlier one of its request has brought'(trial) {
    const { a, b, c } = await fourAccounts(trial);
    const results = await trial.one.createTransfers([payment(a, b, 100n), payment(b, c, 150n)]);
    return !results.every(({ ok }) => ok);
  },

  async 'the payee has the money, and afterwards the payer still has it'(trial) {
    const { a, b } = await fourAccounts(trial);
    const [x, y] = trial.units;
    return seenDuring(trial, [payment(a, b, 10n)], async () => {
      return (await balanceIn(trial, y, b)) === 110n && (await balanceIn(trial, x, a)) === 100n;
    });
  },

  async 'a statement lists a transfer that a look-up afterwards does not find'(trial) {
    const { one, beside, units } = trial;
    const [x, y, z] = units;
    const { a, b, c } = await openPlaced(one, { a: funded(x), b: { unit: y }, c: { unit: z } });
    const last = payment(a, c, 10n);
    return seenDuring(trial, [payment(a, b, 10n), last], async () => {
      const { transfers } = await beside(z).accountTransfers(c);
      return transfers.length > 0 && (await beside(x).lookupTransfers([last.id])).length === 0;
    });
  },

  async 'a post has left the payer, and afterwards the payee lacks it'(trial) {
    const { a, b } = await fourAccounts(trial);
    const [x, y] = trial.units;
    const hold = pending(payment(a, b, 10n));
    expectAllOk([await trial.one.transfer(hold)]);
    return seenDuring(trial, [post(hold, { id: id() })], async () => {
      return (await balanceIn(trial, x, a)) === 90n && (await balanceIn(trial, y, b)) === 100n;
    });
  },

  async 'a look-up of transfers shows half a chain'(trial) {
    const { a, b, c, d } = await fourAccounts(trial);
    const transfers = [payment(a, c, 10n), payment(b, d, 11n)];
    const ids = transfers.map((transfer) => transfer.id);
    return seenDuring(trial, transfers, async () => {
      const { length } = await trial.other.lookupTransfers(ids, trial.oneMoment);
      return length === 1 || (length === 2 && (await balanceIn(trial, trial.units[0], a)) !== 90n);
    });
  },

  async 'two balances add up to a total that never was'(trial) {
    const { a, b } = await fourAccounts(trial);
    return seenDuring(trial, [payment(a, b, 10n)], async () => {
      const [first, second] = await trial.other.lookupAccounts([a, b], trial.oneMoment);
      return balanceOf(first!) + balanceOf(second!) !== 200n;
    });
  },

  async 'a refused transfer shows in a balance of the past'(trial) {
    const { a, nobody } = await fourAccounts(trial);
    const { timestamp } = await trial.one.transfer(payment(a, nobody, 70n));
    return (await trial.one.accountBalance(a, timestamp)).debitsPending !== 0n;
  },

  /** The id itself may be booked twice, because no unit sees both transfers. */
  async 'look-ups of an id that two units have booked differ'(trial) {
    const { a, b, c, d } = await fourAccounts(trial);
    const first = payment(a, c, 1n);
    await trial.one.transfer(first);
    await trial.one.transfer({ ...payment(b, d, 2n), id: first.id });
    const amounts = new Set<bigint | undefined>();
    for (const client of [trial.one, trial.other, trial.one, trial.other]) {
      amounts.add((await client.lookupTransfers([first.id]))[0]?.amount);
    }
    return amounts.size > 1;
  },

  async 'two transfers with one id are each refused because of the other'(trial) {
    const { a, b } = await fourAccounts(trial);
    const first = payment(a, b, 1n);
    const [one, two] = await trial.one.createTransfers([
      first,
      { ...payment(b, a, 2n), id: first.id },
    ]);
    return !one!.ok || two!.status !== 'exists_with_different_debit_account_id';
  },

  async 'opposite sweeps of two clients book 100 and 100'(trial) {
    const { one, other } = trial;
    const { a, b } = await fourAccounts(trial);
    expectAllOk(await overlap(trial, one.transfer(sweep(a, b)), () => other.transfer(sweep(b, a))));
    return !(await balancesOf(one, [a, b])).includes(200n);
  },

  async 'a chain that fails gets a covered transfer of another client refused'(trial) {
    const { a, b, c, nobody } = await fourAccounts(trial);
    const failing = chain([payment(a, b, 100n), payment(b, nobody, 1n)]);
    const [, covered] = await overlap(trial, trial.one.createTransfers(failing), () =>
      trial.other.transfer(payment(a, c, 100n)),
    );
    return !covered.ok;
  },

  async 'a transfer to a mistyped account is refused for want of money'(trial) {
    const { a, nobody } = await fourAccounts(trial);
    return (await trial.one.transfer(payment(a, nobody, 1_000n))).status === 'exceeds_credits';
  },

  async 'a post pays into an account that was closed before'(trial) {
    const { one } = trial;
    const { a, b, d } = await fourAccounts(trial);
    const hold = pending(payment(a, b, 30n));
    expectAllOk([await one.transfer(hold), await one.transfer(closing(b, d))]);
    return (await one.transfer(post(hold, { id: id() }))).ok;
  },

  async 'a void has freed the debit account, and still counts on the credit account'(trial) {
    const { one, beside, units, lagMs } = trial;
    const [x, y] = units;
    const { a, b, c, d } = await openPlaced(one, {
      a: funded(x),
      b: { unit: y, flags: NO_CREDIT, balance: -100n },
      c: { unit: x },
      d: { unit: y },
    });
    const hold = pending(payment(a, b, 100n));
    expectAllOk([await one.transfer(hold)]);
    const [, isHalf] = await overlap(
      { lagMs: lagMs / 10 },
      beside(x).transfer(voidOf(hold, { id: id() })),
      async () =>
        (await beside(x).transfer(payment(a, c, 100n))).ok &&
        !(await beside(y).transfer(payment(d, b, 100n))).ok,
    );
    return isHalf;
  },

  async 'statements show half a chain'(trial) {
    const { a, b, c, d } = await fourAccounts(trial);
    return seenDuring(trial, [payment(a, c, 10n), payment(b, d, 11n)], async () => {
      const [first, second] = await trial.other.statementPages([a, b], {}, trial.oneMoment);
      return first!.transfers.length !== second!.transfers.length;
    });
  },
};
