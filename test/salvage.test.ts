import { describe, expect, it } from 'vitest';
import {
  AccountFlag,
  AMOUNT_ALL,
  chain,
  type NewAccount,
  type NewTransfer,
  pending,
  post,
  spreadAccountId,
  TransferFlag,
  voidOf,
} from '../client/index.ts';
import { Random } from '../ledger/testing/random.ts';
import { SEED } from '../sim/testing/three-units.ts';
import { needsPerson, type SalvageLine } from '../tools/salvage/verdict.ts';
import { EUR, LostCity, UNITS } from './lost-city.ts';

const { balancingDebit, balancingCredit, closingDebit, imported } = TransferFlag;
const LIMITED = AccountFlag.debitsMustNotExceedCredits;
const BANK = spreadAccountId(1n);
const SEEDS = Array.from({ length: 2 }, (_, i) => SEED + i);

const account = (id: bigint, flags = 0, ledger = EUR): NewAccount => ({
  id,
  ledger,
  code: 1,
  flags,
});
const ids = (events: readonly { readonly id: bigint }[]): bigint[] => events.map(({ id }) => id);
const lineOf = (lines: readonly SalvageLine[], id: bigint) =>
  lines.find((line) => line.kind !== 'ledger' && line.event.id === id);

function payment(id: bigint, from: bigint, to: bigint, amount: bigint, flags = 0): NewTransfer {
  return { id, debitAccountId: from, creditAccountId: to, amount, ledger: EUR, code: 1, flags };
}

/** Twelve programs move scarce money between a few accounts, so that most results depend on the order. */
class Load {
  readonly accounts: bigint[];
  /** Each request is one chain, with the answer if there was one. */
  readonly requests: { readonly events: (NewTransfer | NewAccount)[]; ok?: boolean }[] = [];
  readonly #city: LostCity;
  readonly #random: Random;
  readonly #holds: NewTransfer[] = [];
  #lastId = 1_000n;
  #isOn = false;

  constructor(city: LostCity, seed: number) {
    this.#city = city;
    this.#random = new Random(seed);
    this.accounts = [...UNITS, ...UNITS, ...UNITS].map((unit) => city.accountIn(unit));
    city.create([
      account(BANK, AccountFlag.spread),
      ...this.accounts.map((id) => account(id, LIMITED)),
    ]);
  }

  start(): void {
    this.#isOn = true;
    for (let program = 0; program < 12; program += 1) this.#next(1 + (program % 2));
  }

  stop(): void {
    this.#isOn = false;
  }

  #next(server: number): void {
    if (!this.#isOn) return;
    const random = this.#random;
    const length = random.pick([1, 1, 1, 2, 3])!;
    const opens = random.oneIn(12);
    const events = chain(
      Array.from({ length }, () =>
        opens ? account(this.#city.accountIn(random.pick(UNITS)!), LIMITED) : this.#transfer(),
      ),
    );
    const request: Load['requests'][number] = { events };
    this.requests.push(request);
    this.#city.send(server, events, (results) => {
      request.ok = results.every(({ status }) => status === 'created');
      if (request.ok && opens && this.accounts.length < 16) this.accounts.push(events[0]!.id);
      const made = request.ok && !opens ? (events as NewTransfer[]) : [];
      this.#holds.push(...made.filter(({ timeout }) => timeout !== undefined));
      this.#next(server);
    });
  }

  #transfer(): NewTransfer {
    const random = this.#random;
    this.#lastId += 1n;
    const [id, from] = [this.#lastId, random.pick(this.accounts)!];
    const to = random.pick(this.accounts.filter((other) => other !== from))!;
    const amount = BigInt(1 + random.below(50));
    const what = random.below(20);
    const hold = what < 4 ? this.#holds.shift() : undefined;
    if (hold !== undefined)
      return what < 2
        ? voidOf(hold, { id })
        : post(hold, { id, amount: what === 2 ? 0n : AMOUNT_ALL });
    if (what < 8) return payment(id, BANK, to, amount);
    if (what < 10) return payment(id, from, BANK, amount);
    if (what < 12)
      return pending(payment(id, from, to, amount, random.oneIn(4) ? balancingDebit : 0), 3_600);
    if (what < 15)
      return payment(id, from, to, 200n, random.oneIn(4) ? balancingCredit : balancingDebit);
    return payment(id, from, to, amount);
  }
}

describe.each(SEEDS)('with seed %i', (seed) => {
  it.each(['has its logs', 'has compacted its logs', 'has no report'])(
    'all that a city booked while it was cut off is booked with the same results, if it %s',
    async (logs) => {
      const city = new LostCity(seed, seed % 2 === 0 ? 0.001 : 1);
      const load = new Load(city, seed);
      city.cutOff();
      load.start();
      city.run(500);
      load.stop();
      city.run(1_500);
      const balances = city.balances(load.accounts);
      city.promote();
      if (logs === 'has compacted its logs') city.forgetLogs();
      if (logs === 'has no report') city.forgetReport();

      const listed = await city.salvage([1, 2], false);
      expect(listed.filter(({ state }) => state === 'missing').length).toBeGreaterThan(200);
      await city.salvage([1, 2], true, listed.length - 50);
      const lines = await city.salvage([1, 2], true);
      const left = lines.filter(needsPerson);
      expect(left.filter(({ notSent }) => notSent?.startsWith('chain_'))).toEqual([]);
      // Chains with the same timestamps may be booked as one, ahead of what came between them.
      const times = listed.flatMap((line) => (line.kind === 'transfer' ? line.timestamp : []));
      const isExact =
        logs !== 'has compacted its logs' ||
        new Set(times).size === times.length ||
        left.length === 0;
      if (isExact) expect(left).toEqual([]);
      if (isExact) expect(city.balances(load.accounts)).toEqual(balances);
      for (const { events, ok } of load.requests) {
        const found = city.find(events).length;
        if (isExact || !ok) expect(found).toBe(ok ? events.length : 0);
        else expect([0, events.length]).toContain(found);
      }
    },
  );

  it.each([[[1, 2]], [[1]], [[2]]])(
    'after a loss under load, the disks %j give no half chain and nothing refused',
    async (disks) => {
      const city = new LostCity(seed);
      const load = new Load(city, seed);
      city.world.network.delay(1, 3, 60_000);
      city.world.network.delay(1, 2, 1_500);
      load.start();
      city.run(400 + new Random(seed).below(200));
      // No disk has noted the commit of what was answered last.
      const answered = load.requests.length;
      city.until(() => load.requests.length > answered);
      city.promote();

      const lines = await city.salvage(disks, true);
      expect(lines.some(({ outcome }) => outcome === 'booked')).toBe(true);
      for (const { events, ok } of load.requests) {
        const found = city.find(events).length;
        expect([0, events.length]).toContain(found);
        const own = ids(events).map((id) => lineOf(lines, id));
        if (ok === false) expect(own).toEqual(own.map(() => undefined));
        if (ok !== true || disks.length < 2) continue;
        // What was acknowledged is booked, or is listed with the successor's reason.
        expect(own).toEqual(own.map(() => expect.objectContaining({ committed: true })));
        if (found === 0) expect(own.every((line) => needsPerson(line!))).toBe(true);
        expect(own.map((line) => line!.notSent)).not.toContain('chain_incomplete');
      }
      const logged = lines.filter(({ committed }) => !committed);
      expect(logged.filter(({ outcome }) => outcome !== undefined)).toEqual([]);
      expect(
        (await city.salvage(disks, true)).filter(({ outcome }) => outcome === 'booked'),
      ).toEqual([]);
    },
  );
});

it('lists what the successor refuses, books differently, or already has differently, and makes no id fail needlessly', async () => {
  const city = new LostCity(SEED);
  const [ann, bob, eve, late, taken] = [1, 2, 3, 4, 1].map((unit) => city.accountIn(unit)) as [
    bigint,
    bigint,
    bigint,
    bigint,
    bigint,
  ];
  const [dollars, moreDollars] = [city.accountIn(1), city.accountIn(2)];
  city.create([
    account(BANK, AccountFlag.spread),
    ...[ann, bob, eve].map((id) => account(id, LIMITED)),
  ]);
  city.book([
    payment(1n, BANK, ann, 100n),
    payment(2n, BANK, bob, 100n),
    payment(3n, BANK, eve, 5n),
  ]);
  city.cutOff();
  city.addLedger({ number: 840, currency: 'USD', scale: 2 });
  city.create([
    account(late),
    account(taken),
    account(dollars, 0, 840),
    account(moreDollars, 0, 840),
  ]);
  city.book([pending(payment(10n, eve, bob, 5n), 1)]);
  city.run(1_500);
  const closing = pending(payment(17n, late, BANK, 0n, closingDebit));
  for (const events of [
    [payment(11n, eve, BANK, 5n)],
    chain([payment(12n, BANK, late, 1n), payment(13n, ann, late, 100n)]),
    [
      payment(14n, bob, BANK, 1_000n, balancingDebit),
      payment(15n, BANK, taken, 1n),
      payment(16n, BANK, late, 2n),
    ],
    [closing, { ...payment(18n, dollars, moreDollars, 7n), ledger: 840 }],
    chain([payment(19n, BANK, eve, 1n), payment(20n, BANK, bob, 1n)]),
  ])
    city.book(events);
  city.run(100);
  city.promote();
  city.create([account(taken, LIMITED)]);
  city.book([
    payment(4n, ann, BANK, 1n),
    payment(5n, bob, BANK, 30n),
    payment(16n, BANK, eve, 2n),
    payment(20n, BANK, taken, 1n),
  ]);

  const lines = await city.salvage([1, 2], true);
  expect(lines[0]).toMatchObject({ kind: 'ledger', event: { number: 840 }, outcome: 'booked' });
  const expected: [bigint, Partial<SalvageLine>][] = [
    [1n, { state: 'present' }],
    [taken, { state: 'different', differences: ['flags'] }],
    [10n, { state: 'missing', notSent: 'expired' }],
    [11n, { outcome: 'booked' }],
    [12n, { outcome: 'refused', status: 'linked_event_failed' }],
    [13n, { outcome: 'refused', status: 'exceeds_credits' }],
    [14n, { outcome: 'booked_other_amount', amount: 100n, successorAmount: 70n }],
    [15n, { notSent: 'needs_account' }],
    [16n, { state: 'different', differences: ['creditAccountId'] }],
    [17n, { outcome: 'booked' }],
    [18n, { outcome: 'booked' }],
    [19n, { notSent: 'chain_partly_present' }],
  ];
  expect(expected.map(([id]) => lineOf(lines, id))).toMatchObject(expected.map(([, line]) => line));
  const toCheck = (all: SalvageLine[]) => all.filter(needsPerson).map(({ event }) => event);
  expect(toCheck(lines)).toHaveLength(8);
  expect(toCheck(await city.salvage([1, 2], true))).toEqual(toCheck(lines));
  expect(city.find([account(late)])[0]!.flags).toBe(AccountFlag.closed);
});

describe('chains that have the same timestamps in different units, and no log', () => {
  /** Each chain pays within one unit, and then twice within another. */
  function lose() {
    const city = new LostCity(2, 10);
    const payers = UNITS.map((unit) => city.accountIn(unit));
    city.create([account(BANK, AccountFlag.spread), ...payers.map((id) => account(id, LIMITED))]);
    city.book(payers.map((payer, i) => payment(BigInt(1 + i), BANK, payer, 2n)));
    city.cutOff();
    const chains = [0, 1].map((i) =>
      chain(
        [i, i + 2, i + 2].map((at, k) => payment(BigInt(10 + 3 * i + k), payers[at]!, BANK, 1n)),
      ),
    );
    city.book(chains.flat());
    const [one, other] = chains.map((members) => city.find(members)[0]!.timestamp);
    expect(one).toBe(other);
    city.run(1_000);
    city.promote();
    city.forgetLogs();
    return { city, payers, chains, found: () => chains.map((one) => city.find(one).length) };
  }

  it('are booked together or not at all', async () => {
    const { city, payers, found } = lose();
    city.book([payment(20n, payers[3]!, BANK, 1n)]);
    await city.salvage([1, 2], true);
    expect(found()).toEqual([0, 0]);
    city.book([payment(21n, BANK, payers[3]!, 1n)]);
    expect((await city.salvage([1, 2], true)).filter(needsPerson)).toEqual([]);
    expect(found()).toEqual([3, 3]);
    expect((await city.salvage([1, 2], true)).filter(({ state }) => state !== 'present')).toEqual(
      [],
    );
  });

  it('are booked without one that was sent again', async () => {
    const { city, chains, found } = lose();
    city.book(chains[1]!);
    expect((await city.salvage([1, 2], true)).filter(needsPerson)).toEqual([]);
    expect(found()).toEqual([3, 3]);
  });

  it('are left to a person if the successor has a part of one', async () => {
    const { city, chains, found } = lose();
    city.book(chain([chains[1]![0]!, { ...chains[1]![1]!, id: 30n }]));
    const lines = await city.salvage([1, 2], true);
    expect(lineOf(lines, 14n)).toMatchObject({ notSent: 'chain_partly_present' });
    expect(found()).toEqual([0, 1]);
  });
});

it.each([0, 1])(
  'books chains of accounts without their log, of which number %i was sent again',
  async (again) => {
    const city = new LostCity(2, 10);
    const chains = [0, 1].map(() => chain([1, 2].map((unit) => account(city.accountIn(unit)))));
    city.cutOff();
    city.create(chains.flat());
    city.run(1_000);
    city.promote();
    city.forgetLogs();
    city.create(chains[again]!);
    expect((await city.salvage([1, 2], true)).filter(needsPerson)).toEqual([]);
    expect(city.find(chains.flat())).toMatchObject(chains.flat());
  },
);

it('warns of a unit whose books are gone, although another disk has it', async () => {
  const city = new LostCity(SEED);
  city.promote();
  city.lose(1, 1, 'gone');
  await city.salvage([1, 2], false);
  expect(city.warnings).toEqual([expect.stringMatching(/^unit 1 of server 1 .* not its books/)]);
});

it('keeps the id of what the successor refuses for now, and of all that depends on it', async () => {
  const city = new LostCity(SEED);
  const [ann, bob, eve, joe] = UNITS.map((unit) => city.accountIn(unit)) as [
    bigint,
    bigint,
    bigint,
    bigint,
  ];
  city.create([
    account(BANK, AccountFlag.spread),
    ...[ann, bob, eve, joe].map((id) => account(id, LIMITED)),
  ]);
  city.book([payment(1n, BANK, ann, 10n)]);
  city.cutOff();
  const hold = pending(payment(11n, bob, BANK, 10n));
  const lost = [
    payment(10n, ann, bob, 10n),
    hold,
    post(hold, { id: 12n }),
    payment(13n, BANK, eve, 1n),
    payment(14n, ann, joe, 1n),
    payment(15n, joe, BANK, 1n),
  ];
  city.book([payment(9n, BANK, ann, 1n)]);
  for (const transfer of lost) city.book([transfer]);
  city.run(100);
  city.promote();
  // A program resends 14 when there is no money for it, which makes it a failed id.
  const closing = pending(payment(3n, eve, BANK, 0n, closingDebit));
  city.book([payment(2n, ann, BANK, 10n), closing]);
  expect(city.call([lost[4]!])).toEqual([{ status: 'exceeds_credits' }]);

  const lines = await city.salvage([1, 2], true);
  expect(ids(lost).map((id) => lineOf(lines, id))).toMatchObject([
    { status: 'exceeds_credits' },
    { status: 'exceeds_credits' },
    { notSent: 'needs_pending_transfer' },
    { status: 'credit_account_already_closed' },
    { status: 'id_already_failed' },
    { status: 'exceeds_credits' },
  ]);
  city.book([payment(4n, BANK, ann, 9n), voidOf(closing, { id: 5n }), payment(6n, BANK, joe, 1n)]);
  await city.salvage([1, 2], true);
  expect(ids(city.find(lost))).toEqual([10n, 11n, 12n, 13n, 15n]);
});

it('finds imports, whose timestamps lie long before the cut', async () => {
  const city = new LostCity(SEED);
  const accounts = [1, 2, 1].map((unit, i) => ({
    ...account(city.accountIn(unit), AccountFlag.imported),
    timestamp: BigInt(1 + i),
  }));
  const [a, b, c] = ids(accounts) as [bigint, bigint, bigint];
  const transfers = [
    [a, c],
    [a, b],
    [b, c],
    [c, a],
  ].map(([from, to], i) => ({
    ...payment(BigInt(1 + i), from!, to!, 5n, imported),
    timestamp: BigInt(1 + i) * 1_000_000n,
  }));
  city.create(accounts.slice(0, 1));
  city.cutOff();
  city.create(accounts.slice(1));
  for (const transfer of transfers) city.book([transfer]);
  city.promote();
  await city.salvage([1, 2], true);
  expect(city.find(transfers)).toMatchObject(transfers);
  expect(city.find(accounts)).toMatchObject(accounts);
});

it('says what a disk with only some units, or with unreadable books, leaves open', async () => {
  const city = new LostCity(SEED);
  const [a, b, c] = [1, 2, 3].map((unit) => city.accountIn(unit)) as [bigint, bigint, bigint];
  city.create([account(BANK, AccountFlag.spread), account(a), account(b), account(c)]);
  city.cutOff();
  city.book([payment(1n, BANK, b, 1n)]);
  city.book(chain([payment(2n, BANK, a, 1n), payment(3n, BANK, b, 1n), payment(4n, BANK, c, 1n)]));
  city.run(1_000);
  city.promote();
  city.lose(1, 1);
  city.forgetLogs();
  const lines = await city.salvage([1], true);
  expect(city.warnings.join('\n')).toMatch(
    /unit 1 of server 1 is left out.*no folder has units 1.*other old servers \(2\)/s,
  );
  expect([1n, 3n, 4n].map((id) => lineOf(lines, id))).toMatchObject([
    { outcome: 'booked' },
    { notSent: 'chain_incomplete' },
    { notSent: 'chain_incomplete' },
  ]);
  expect(
    (await city.salvage([1, 2], true)).filter(({ outcome }) => outcome === 'booked'),
  ).toHaveLength(3);
});

it('without a report, the list begins near the fork, and has older imports', async () => {
  const city = new LostCity(SEED);
  const [ann, bob, late] = [1, 1, 1].map((unit) => city.accountIn(unit)) as [
    bigint,
    bigint,
    bigint,
  ];
  city.create([account(ann), account(bob)]);
  const [old, shared, lost, resent] = [1n, 2n, 3n, 4n].map((id) => payment(id, ann, bob, 1n));
  city.book([old!]);
  const timestamp = city.find([old!])[0]!.timestamp + 1n;
  city.run(61_000);
  city.book([shared!]);
  city.cutOff();
  city.create([{ ...account(late, AccountFlag.imported), timestamp }]);
  city.book([lost!]);
  city.run(61_000);
  city.book([resent!]);
  city.promote();
  city.forgetReport();
  city.book([resent!]);

  const lines = await city.salvage([1, 2], false);
  const states = [ann, late, 1n, 2n, 3n, 4n].map((id) => lineOf(lines, id)?.state);
  expect(states).toEqual([undefined, 'missing', undefined, 'present', 'missing', 'present']);
  expect(city.warnings).toEqual([]);
});

it("what lies beyond one disk's commit index is listed, and booked only on request", async () => {
  const city = new LostCity(SEED);
  const [ann, bob, eve] = [city.accountIn(1), city.accountIn(1), city.accountIn(2)];
  city.create([account(ann), account(bob)]);
  city.cutOff();
  const [opened, paid] = [account(eve), payment(1n, ann, bob, 1n)];
  let answers = 0;
  for (const event of [opened, paid]) city.send(1, [event], () => (answers += 1));
  city.until(() => answers === 2);
  city.promote();
  city.forgetReport();

  const left = (await city.salvage([2], true)).filter(needsPerson);
  expect(left.map(({ notSent }) => notSent)).toEqual(['only_logged', 'only_logged']);
  city.sendsLogged = true;
  const lines = await city.salvage([2], true);
  for (const id of [eve, 1n])
    expect(lineOf(lines, id)).toMatchObject({ committed: false, outcome: 'booked' });
});
