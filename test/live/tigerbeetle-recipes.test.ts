// The recipes of TigerBeetle's manual (docs/coding/recipes), with their accounts in any units.

import { beforeAll, expect, test } from 'vitest';
import {
  AMOUNT_ALL,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
  pending,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import { startBalancedCluster, UNITS } from './support/cluster.ts';
import { forFile, tempFolder } from './support/defer.ts';
import {
  balanceOf,
  NO_CREDIT,
  NO_OVERDRAFT,
  type Opening,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';

const POINTS = 7;
/** With more a client may wait so long that it asks again, and is told `id_already_failed`. */
const AT_ONCE = 12;
const { balancingDebit, balancingCredit, closingDebit, closingCredit } = TransferFlag;
const defer = forFile();
let clients: EvenkeelClient[];

beforeAll(async () => {
  clients = clientsOf(await startBalancedCluster(defer, tempFolder(defer)));
  await clients[0]!.createLedger({ number: POINTS, currency: 'points', scale: 0 });
  await Promise.all([openBank(clients[0]!), openBank(clients[0]!, POINTS)]);
});

interface Recipe<Name extends string> {
  readonly accounts: Readonly<Record<Name, Omit<Opening, 'unit'>>>;
  /** These chains are sent one after the other. */
  readonly chains: (ids: Record<Name, bigint>) => NewTransfer[][];
  /** For each chain `booked`, or the number and status of the member that fails. */
  readonly outcomes: readonly string[];
  readonly balances: Readonly<Record<NoInfer<Name>, bigint>>;
}

/** Lists every way to divide `count` accounts among the units. The first has all in one unit. */
function divisions(count: number): number[][] {
  if (count === 1) return [[0]];
  return divisions(count - 1).flatMap((units) => {
    const choices = Math.min(Math.max(...units) + 2, UNITS);
    return Array.from({ length: choices }, (_, unit) => [...units, unit]);
  });
}

/** Runs the recipe once for each division. All must leave what the one in a single unit leaves. */
function recipe<Name extends string>(title: string, steps: Recipe<Name>): void {
  test(title, async () => {
    const all = divisions(Object.keys(steps.accounts).length);
    const ends: Awaited<ReturnType<typeof run>>[] = [];
    for (let first = 0; first < all.length; first += AT_ONCE) {
      const some = all.slice(first, first + AT_ONCE);
      ends.push(
        ...(await Promise.all(
          some.map((division, i) => runUnrepeated(steps, division, first + i)),
        )),
      );
    }
    expect(ends[0]).toMatchObject({ outcomes: steps.outcomes, balances: steps.balances });
    for (const [i, end] of ends.entries()) expect(end, all[i]!.join()).toEqual(ends[0]);
  });
}

/**
 * A chain that is sent again, as when a new cluster moves a leader, tells `id_already_failed` in place
 * of its reason. Then the recipe runs once more, on new accounts.
 */
async function runUnrepeated<Name extends string>(
  steps: Recipe<Name>,
  division: number[],
  turn: number,
) {
  const end = await run(steps, division, turn);
  const isRepeated = end.outcomes.some((outcome) => outcome.endsWith('id_already_failed'));
  return isRepeated ? run(steps, division, turn) : end;
}

async function run<Name extends string>(steps: Recipe<Name>, division: number[], turn: number) {
  const client = clients[turn % clients.length]!;
  const names = Object.keys(steps.accounts) as Name[];
  const openings = Object.fromEntries(
    names.map((name, i) => {
      return [name, { ...steps.accounts[name], unit: ((division[i]! + turn) % UNITS) + 1 }];
    }),
  ) as Record<Name, Opening>;
  const ids = await openPlaced(client, openings);
  const chains = steps.chains(ids);
  const outcomes: string[] = [];
  for (const members of chains) {
    const results = await client.createTransfers(chain(members));
    const failed = results.findIndex(({ status }) => status !== 'linked_event_failed');
    outcomes.push(isChainDone(results) ? 'booked' : `${failed + 1}: ${results[failed]!.status}`);
  }
  const accounts = await client.lookupAccounts(names.map((name) => ids[name]));
  const transfers = await client.lookupTransfers(chains.flat().map((member) => member.id));
  return {
    outcomes,
    balances: Object.fromEntries(accounts.map((account, i) => [names[i], balanceOf(account)])),
    accounts: accounts.map((account) => ({ ...account, id: 0n, timestamp: 0n })),
    transfers: transfers.map(({ amount, flags, pendingState }) => [amount, flags, pendingState]),
  };
}

const saver = (balance: bigint) => ({ flags: NO_OVERDRAFT, balance });
const debtor = (debt: bigint) => ({ flags: NO_CREDIT, balance: -debt });

/** A pending transfer and its void, which names no accounts. They only check the limits. */
function probe(transfer: NewTransfer): NewTransfer[] {
  const unnamed = { id: transfer.id, debitAccountId: 0n, creditAccountId: 0n };
  return [pending(transfer), voidOf(unnamed, { id: id() })];
}

recipe('one debit, several credits', {
  accounts: { a: saver(1_000n), x: {}, y: {}, z: {} },
  chains: ({ a, x, y, z }) =>
    [990n, 900n].map((most) => [payment(a, x, most), payment(a, y, 7n), payment(a, z, 4n)]),
  outcomes: ['3: exceeds_credits', 'booked'],
  balances: { a: 89n, x: 900n, y: 7n, z: 4n },
});

recipe('several debits, one credit', {
  accounts: { a: saver(500n), b: saver(40n), c: saver(9n), x: {} },
  chains: ({ a, b, c, x }) =>
    [41n, 40n].map((part) => [payment(a, x, 500n), payment(b, x, part), payment(c, x, part - 31n)]),
  outcomes: ['2: exceeds_credits', 'booked'],
  balances: { a: 0n, b: 0n, c: 0n, x: 549n },
});

recipe('several debits that each give what they have, up to a total', {
  accounts: { a: saver(40n), b: saver(70n), c: saver(50n), x: {}, limit: saver(0n), setup: {} },
  chains: ({ a, b, c, x, limit, setup }) =>
    [100n, 61n, 60n].map((total) => [
      payment(setup, limit, total),
      ...[a, b, c].map((payer) => payment(payer, setup, total, balancingDebit | balancingCredit)),
      payment(setup, x, total),
      payment(limit, setup, AMOUNT_ALL, balancingCredit),
    ]),
  outcomes: ['booked', '6: exceeds_credits', 'booked'],
  balances: { a: 0n, b: 0n, c: 0n, x: 160n, limit: 0n, setup: 0n },
});

recipe('several debits and several credits through a control account', {
  accounts: { a: saver(800n), b: saver(30n), control: saver(0n), x: {}, y: {}, z: {} },
  chains: ({ a, b, control, x, y, z }) =>
    [31n, 30n].map((last) => [
      payment(a, control, 800n),
      payment(b, control, 30n),
      payment(control, x, 700n),
      payment(control, y, 100n),
      payment(control, z, last),
    ]),
  outcomes: ['5: exceeds_credits', 'booked'],
  balances: { a: 0n, b: 0n, control: 0n, x: 700n, y: 100n, z: 30n },
});

recipe('a transfer on condition of a credit balance', {
  accounts: { source: saver(100n), control: {}, target: {} },
  chains: ({ source, control, target }) =>
    [1, 2].map(() => [...probe(payment(source, control, 100n)), payment(source, target, 1n)]),
  outcomes: ['booked', '1: exceeds_credits'],
  balances: { source: 99n, control: 0n, target: 1n },
});

recipe('a transfer on condition of a debit balance', {
  accounts: { source: debtor(100n), control: {}, target: {} },
  chains: ({ source, control, target }) =>
    [1, 2].map(() => [...probe(payment(control, source, 100n)), payment(target, source, 1n)]),
  outcomes: ['booked', '1: exceeds_debits'],
  balances: { source: -99n, control: 0n, target: -1n },
});

recipe('credits must not exceed debits, for one transfer', {
  accounts: { source: {}, target: { balance: -50n }, control: debtor(0n) },
  chains: ({ source, target, control }) =>
    [51n, 50n].map((amount) => [
      payment(source, target, amount),
      ...probe(payment(target, control, 1n, balancingDebit)),
    ]),
  outcomes: ['2: exceeds_debits', 'booked'],
  balances: { source: -50n, target: 0n, control: 0n },
});

recipe('debits must not exceed credits, for one transfer', {
  accounts: { source: {}, target: { balance: 50n }, control: saver(0n) },
  chains: ({ source, target, control }) =>
    [51n, 50n].map((amount) => [
      payment(target, source, amount),
      ...probe(payment(control, target, 1n, balancingCredit)),
    ]),
  outcomes: ['2: exceeds_credits', 'booked'],
  balances: { source: 50n, target: 0n, control: 0n },
});

recipe('an upper bound on a credit balance', {
  accounts: { source: {}, target: saver(60n), control: debtor(0n), operator: {} },
  chains: ({ source, target, control, operator }) =>
    [41n, 40n].map((amount) => [
      payment(source, target, amount),
      payment(control, operator, 100n),
      ...probe(payment(target, control, AMOUNT_ALL, balancingDebit)),
      payment(operator, control, 100n),
    ]),
  outcomes: ['3: exceeds_debits', 'booked'],
  balances: { source: -40n, target: 100n, control: 0n, operator: 0n },
});

recipe('an upper bound on a debit balance', {
  accounts: { source: {}, target: debtor(60n), control: saver(0n), operator: {} },
  chains: ({ source, target, control, operator }) =>
    [41n, 40n].map((amount) => [
      payment(target, source, amount),
      payment(operator, control, 100n),
      ...probe(payment(control, target, AMOUNT_ALL, balancingCredit)),
      payment(control, operator, 100n),
    ]),
  outcomes: ['3: exceeds_credits', 'booked'],
  balances: { source: 40n, target: -100n, control: 0n, operator: 0n },
});

recipe('accounts of both kinds are closed and opened again', {
  accounts: { a: saver(12n), b: debtor(35n), control: {} },
  chains: ({ a, b, control }) => {
    const closesA = pending(payment(a, control, 0n, closingDebit));
    const closesB = pending(payment(control, b, 0n, closingCredit));
    return [
      [payment(a, control, AMOUNT_ALL, balancingDebit), closesA],
      [payment(control, b, AMOUNT_ALL, balancingCredit), closesB],
      [payment(control, a, 1n)],
      [payment(b, control, 1n)],
      [voidOf(closesA, { id: id() })],
      [voidOf(closesB, { id: id() })],
      [payment(b, a, 1n)],
    ];
  },
  outcomes: [
    'booked',
    'booked',
    '1: credit_account_already_closed',
    '1: debit_account_already_closed',
    'booked',
    'booked',
    'booked',
  ],
  balances: { a: 1n, b: -1n, control: -23n },
});

recipe('currency exchange, with a fee and without', {
  accounts: {
    euros: saver(205n),
    euroPool: {},
    pointPool: { ...saver(1_500n), ledger: POINTS },
    points: { ledger: POINTS },
  },
  chains: ({ euros, euroPool, pointPool, points }) => {
    const buy = (amount: bigint) => ({ ...payment(pointPool, points, amount), ledger: POINTS });
    return [
      [payment(euros, euroPool, 100n), buy(700n)],
      [payment(euros, euroPool, 100n), payment(euros, euroPool, 5n), buy(801n)],
      [payment(euros, euroPool, 100n), payment(euros, euroPool, 5n), buy(800n)],
    ];
  },
  outcomes: ['booked', '3: exceeds_credits', 'booked'],
  balances: { euros: 0n, euroPool: 205n, pointPool: 0n, points: 1_500n },
});
