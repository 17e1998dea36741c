import { describe, expect, it } from 'vitest';
import { EVENTS_PER_REQUEST_MAX, SubBatchFlag } from '../../../ledger/layout.ts';
import {
  AccountBit,
  accountOf,
  Flag,
  has,
  spreadId,
  type TransferFields,
  transferOf,
  U128_MAX,
} from '../../../ledger/model/fields.ts';
import { provisionalOf, provisionalStatus } from '../../../ledger/provisional-refusal.ts';
import { AccountStatus, InternalStatus, TransferStatus } from '../../../ledger/status.ts';
import type { Result } from '../../../ledger/testing/commands.ts';
import { packTransfers } from '../../../ledger/testing/records.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { PRIORITY_STALLED_MS, UNDECIDED_MS_MAX } from '../limits.ts';
import { SubBatchPacker } from './sub-batch-packer.ts';
import { BareCluster, type Call } from './testing/bare-cluster.ts';

// `a` and `c` share a unit, `b` and `d` another, and `e` has the third. `nobody` would be with `b`.
const [a, c, bank] = [0, 1, 2].map((n) => accountIn(1, n)) as [bigint, bigint, bigint];
const [b, d, nobody] = [0, 1, 2].map((n) => accountIn(2, n)) as [bigint, bigint, bigint];
const [e, foreign] = [0, 1].map((n) => accountIn(3, n)) as [bigint, bigint];
const NAMES = new Map(
  Object.entries(TransferStatus).map(([name, status]) => [status as number, name]),
);

let lastId = 0n;
const pay = (debit: bigint, credit: bigint, amount: bigint, fields: Partial<TransferFields> = {}) =>
  transferOf({ id: ++lastId, debit, credit, amount, ...fields });
const sweep = (debit: bigint, credit: bigint) =>
  pay(debit, credit, U128_MAX, { flags: Flag.balancingDebit });
const close = (debit: bigint, credit: bigint) =>
  pay(debit, credit, 0n, { flags: Flag.pending | Flag.closingDebit });
const block = (debit: bigint, side: number = Flag.blockingDebit) =>
  pay(debit, spreadId(0), 0n, { flags: Flag.pending | side });
const lift = (of: TransferFields) => end(of, Flag.void | (of.flags & ~Flag.pending));
const end = ({ id, debit, credit }: TransferFields, flags: number) =>
  pay(debit, credit, flags === Flag.post ? U128_MAX : 0n, { pendingId: id, flags });
const chain = (...events: TransferFields[]) =>
  events.map((one, i) =>
    i === events.length - 1 ? one : { ...one, flags: one.flags | Flag.linked },
  );
const names = (results: readonly Result[] | null) =>
  results?.map(({ status }) => NAMES.get(status));

/** `a`, `b` and `c` have 100, and nobody but the bank may be overdrawn. */
function setUp(seed = 1) {
  const cluster = new BareCluster(seed);
  const limited = [a, b, c, d, e].map((id) => accountOf({ id, flags: AccountBit.debitsLimited }));
  cluster.createAccounts([
    ...limited,
    accountOf({ id: bank }),
    accountOf({ id: spreadId(0), flags: AccountBit.spread }),
    accountOf({ id: foreign, ledger: 2 }),
  ]);
  const book = (...events: TransferFields[]) => names(cluster.createTransfers(events));
  book(pay(bank, a, 100n), pay(bank, b, 100n), pay(bank, c, 100n));
  const balance = (id: bigint) =>
    cluster.account(id)!.creditsPosted - cluster.account(id)!.debitsPosted;
  /** Begins a request that stays open in unit 1, because unit 2 is down. */
  const stall = (...events: TransferFields[]) => {
    cluster.down.add(2);
    const call = cluster.send(events);
    cluster.runUntil(() => cluster.of(1).plain.openCrossingCount > 0);
    return call;
  };
  return { cluster, book, balance, stall };
}

describe('no result depends on undecided money', () => {
  it('a transfer that fails takes nothing from the next one', () => {
    const { book } = setUp();
    expect(book(pay(a, nobody, 100n), pay(a, c, 100n))).toEqual([
      'credit_account_not_found',
      'created',
    ]);
  });

  it('a sweep takes what a failing transfer had earmarked', () => {
    const { cluster, book, balance } = setUp();
    book(pay(a, nobody, 40n), ...chain(sweep(a, c), close(a, c)));
    expect([balance(a), balance(c), has(cluster.account(a)!, AccountBit.closed)]).toEqual([
      0n,
      200n,
      true,
    ]);
  });

  it('a sweep and a closing wait for money that is on its way in', () => {
    const { cluster, balance, stall } = setUp();
    stall(...chain(pay(c, a, 30n), pay(c, b, 1n)));
    const closing = cluster.send(chain(sweep(a, c), close(a, c)));
    cluster.run(500);
    cluster.down.clear();
    expect(names(cluster.finish(closing))).toEqual(['created', 'created']);
    expect([balance(a), balance(c)]).toEqual([0n, 199n]);
  });

  it.each([1, 2, 3, 4, 5])('opposite sweeps come one after the other (seed %i)', (seed) => {
    const { cluster } = setUp(seed);
    const sweeps = [sweep(a, b), sweep(b, a)];
    for (const call of sweeps.map((one) => cluster.send([one]))) cluster.finish(call);
    expect(new Set(sweeps.map(({ id }) => cluster.transfer(id)!.amount))).toEqual(
      new Set([100n, 200n]),
    );
  });

  it('an open crossing shows in no balance, and holds up only those who depend on it', () => {
    const { cluster, book, stall } = setUp();
    stall(pay(a, b, 70n));
    expect(cluster.account(a)).toMatchObject({ debitsPending: 0n, debitsPosted: 0n });
    expect(book(pay(a, c, 30n), pay(a, c, 71n), pay(c, a, 5n))).toEqual([
      'created',
      'exceeds_credits',
      'created',
    ]);
  });

  it('of two transfers with one id, one exists', () => {
    const { book } = setUp();
    const first = pay(a, b, 1n);
    expect(book(first, pay(b, a, 2n, { id: first.id }))).toEqual([
      'created',
      'exists_with_different_debit_account_id',
    ]);
  });

  it('an event that waits for a unit that is down ends as unavailable, and may be sent again', () => {
    const { cluster, book, stall } = setUp();
    stall(pay(a, nobody, 100n));
    const waiting = pay(a, c, 100n);
    const startMs = cluster.nowMs;
    expect(() => book(waiting)).toThrow(expect.objectContaining({ code: 'unavailable' }));
    expect(cluster.nowMs - startMs).toBeGreaterThanOrEqual(UNDECIDED_MS_MAX);
    cluster.down.clear();
    expect(book(waiting)).toEqual(['created']);
  });

  it('a transfer that waits holds up no other of its coalesced request', () => {
    const { cluster, stall } = setUp();
    stall(pay(a, nobody, 100n));
    const bundle = cluster.send([pay(a, bank, 100n), pay(c, bank, 1n)], false, true);
    expect(cluster.finish(bundle).map(({ status }) => status)).toEqual([0, TransferStatus.created]);
  });

  it('a coalesced request ends without results if all its transfers wait, so that each can be sent alone', () => {
    const { cluster, stall } = setUp();
    stall(pay(a, nobody, 100n));
    const [first, second] = [pay(a, c, 100n), pay(c, bank, 150n)];
    const bundle = cluster.send([first, second], false, true);
    expect(cluster.finish(bundle).map(({ status }) => status)).toEqual([0, 0]);
    expect(names(cluster.finish(cluster.send([second])))).toEqual(['exceeds_credits']);
  });

  it('a transfer waits for an account that a chain is creating', () => {
    const { cluster } = setUp();
    const [here, there] = [accountIn(1, 3), accountIn(2, 3)];
    cluster.down.add(2);
    cluster.sendAccounts([
      accountOf({ id: here, flags: AccountBit.linked }),
      accountOf({ id: there }),
    ]);
    cluster.run(100);
    const call = cluster.send([pay(a, here, 1n)]);
    cluster.run(100);
    cluster.down.clear();
    expect(names(cluster.finish(call))).toEqual(['created']);
  });
});

describe('the end of a pending transfer', () => {
  it('is refused by a closed credit account in another unit', () => {
    const { book } = setUp();
    const hold = pay(a, b, 10n, { flags: Flag.pending });
    book(hold, close(b, d));
    expect(book(end(hold, Flag.post), end(hold, Flag.void))).toEqual([
      'credit_account_already_closed',
      'created',
    ]);
  });

  it('frees nothing by expiry before the other unit has followed', () => {
    const { cluster, book } = setUp();
    book(pay(a, b, 100n, { flags: Flag.pending, timeout: 1 }));
    cluster.down.add(2);
    cluster.run(1_100);
    const call = cluster.send([pay(a, c, 100n)]);
    cluster.run(500);
    expect(call.results).toBeNull();
    cluster.down.clear();
    expect(names(cluster.finish(call))).toEqual(['created']);
  });

  it('waits for a sweep of its account, and expires after it', () => {
    const { cluster, book, stall } = setUp();
    book(pay(a, c, 30n, { flags: Flag.pending, timeout: 1 }));
    const all = sweep(a, b);
    stall(all);
    cluster.run(1_500);
    expect(cluster.account(a)!.debitsPending).toBe(30n);
    cluster.down.clear();
    cluster.run(200);
    expect([cluster.transfer(all.id)!.amount, cluster.account(a)!.debitsPending]).toEqual([
      70n,
      0n,
    ]);
  });
});

describe('a post without accounts', () => {
  const post = ({ id }: TransferFields) =>
    end(transferOf({ id, debit: 0n, credit: 0n }), Flag.post);

  it('records its id as failed in all units if there is no such hold', () => {
    const { book } = setUp();
    const lost = post(pay(a, b, 1n));
    expect(book(lost)).toEqual(['pending_transfer_not_found']);
    for (const local of [pay(a, c, 0n), pay(b, d, 0n), pay(e, foreign, 0n)]) {
      expect(book({ ...local, id: lost.id })).toEqual(['id_already_failed']);
    }
  });

  it.each([1, 2, 3])('does so at the head of a chain that goes on in unit %i', (unit) => {
    const { book } = setUp();
    const debit = accountIn(unit, 0);
    const lost = post(pay(a, b, 1n));
    expect(book(...chain(lost, pay(debit, c, 0n)))).toEqual([
      'pending_transfer_not_found',
      'linked_event_failed',
    ]);
    for (const local of [pay(a, c, 0n), pay(b, d, 0n), pay(e, foreign, 0n)]) {
      expect(book({ ...local, id: lost.id })).toEqual(['id_already_failed']);
    }
  });

  it('is booked by no try once another has missed its hold', () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 60; seed += 1) {
      const { cluster } = setUp(seed);
      const hold = pay(b, d, 5n, { flags: Flag.pending });
      const event = post(hold);
      const calls = [event, hold, event].map((one) => {
        const call = cluster.send([one]);
        for (let steps = cluster.random.below(24); steps > 0; steps -= 1) cluster.step();
        return call;
      });
      outcomes.add(
        calls
          .flatMap((call) => names(cluster.finish(call))!)
          .sort((x, y) => x!.localeCompare(y!))
          .join(),
      );
    }
    expect([...outcomes].sort()).toEqual([
      'created,created,exists',
      'created,id_already_failed,pending_transfer_not_found',
    ]);
  });

  it('finds a hold that came before the money which its chain spends', () => {
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 60; seed += 1) {
      const { cluster, book } = setUp(seed);
      const payer = accountIn(3, 2);
      cluster.createAccounts([accountOf({ id: payer })]);
      const hold = pay(a, c, 5n, { flags: Flag.pending });
      const call = cluster.send(chain(pay(e, d, 30n), post(hold)));
      for (let steps = cluster.random.below(24); steps > 0; steps -= 1) cluster.step();
      book(hold);
      book(pay(payer, e, 30n));
      outcomes.add(names(cluster.finish(call))!.join());
    }
    expect([...outcomes].sort()).toEqual([
      'created,created',
      'exceeds_credits,linked_event_failed',
    ]);
  });
});

describe('a refusal has the status that one ledger gives', () => {
  it.each([
    [
      'a missing account before a limit',
      () => [pay(a, nobody, 1_000n)],
      ['credit_account_not_found'],
    ],
    [
      'two ledgers before a limit',
      () => [pay(a, foreign, 1_000n)],
      ['accounts_must_have_the_same_ledger'],
    ],
    [
      'two ledgers, and a third',
      () => [pay(a, foreign, 1n, { ledger: 3 })],
      ['accounts_must_have_the_same_ledger'],
    ],
    [
      'one other ledger',
      () => [pay(a, b, 1n, { ledger: 2 })],
      ['transfer_must_have_the_same_ledger_as_accounts'],
    ],
    [
      'the first member that fails',
      () => chain(pay(a, b, 1n), pay(e, b, 1n), pay(a, c, 1_000n)),
      ['linked_event_failed', 'exceeds_credits', 'linked_event_failed'],
    ],
  ])('%s', (_, events, expected) => {
    expect(setUp().book(...events())).toEqual(expected);
  });

  it('records the failed id in the unit to which a retry goes', () => {
    const { book } = setUp();
    const transfer = pay(a, b, 101n);
    expect([book(transfer), book({ ...transfer, amount: 1n })]).toEqual([
      ['exceeds_credits'],
      ['id_already_failed'],
    ]);
  });

  it('reports the timestamp at which a later chain member was booked before', () => {
    const { cluster } = setUp();
    const known = pay(a, c, 1n);
    const [first] = cluster.createTransfers([known]);
    const [, again] = cluster.createTransfers(chain(pay(a, b, 1n), known));
    expect(again).toMatchObject({ status: TransferStatus.exists, timestamp: first!.timestamp });
  });
});

describe('the events of a request', () => {
  it('spend what earlier ones bring, and not what later ones do', () => {
    const { book } = setUp();
    expect(book(pay(a, b, 100n), pay(b, c, 150n))).toEqual(['created', 'created']);
    expect(book(pay(b, c, 60n), pay(c, b, 100n))).toEqual(['exceeds_credits', 'created']);
  });

  it.each([1, 2, 3])('create an account by the first that names it (seed %i)', (seed) => {
    const [here, there] = [accountOf({ id: accountIn(1, 3) }), accountOf({ id: accountIn(2, 3) })];
    const results = setUp(seed).cluster.createAccounts([
      { ...here, flags: AccountBit.linked },
      there,
      there,
    ]);
    const { created, exists } = AccountStatus;
    expect(results.map(({ status }) => status)).toEqual([created, created, exists]);
  });

  it('are one round for a payroll that takes all there is', () => {
    const { cluster, book, balance } = setUp();
    book(pay(bank, a, 7_900n));
    const before = cluster.proposals;
    const results = book(
      ...Array.from({ length: 8_000 }, (_, i) => pay(a, [b, c, d, e][i % 4]!, 1n)),
    );
    expect([new Set(results), balance(a), cluster.proposals - before]).toEqual([
      new Set(['created']),
      0n,
      1,
    ]);
  });

  it('are refused together where the money runs out', () => {
    const { cluster, book } = setUp();
    const before = cluster.proposals;
    const results = book(...Array.from({ length: 300 }, (_, i) => pay(a, [b, d, e][i % 3]!, 1n)));
    expect(results).toEqual([...Array(100).fill('created'), ...Array(200).fill('exceeds_credits')]);
    expect(cluster.proposals - before).toBeLessThanOrEqual(4);
  });
});

describe('a block', () => {
  const pause = (cluster: BareCluster) => {
    for (let i = 0; i < 50; i += 1) cluster.step();
  };

  it('waits for a transfer that has passed its account', () => {
    const { cluster, stall, book } = setUp();
    const payment = stall(pay(a, b, 10n));
    const order = cluster.send([block(a)]);
    pause(cluster);
    expect(order.results).toBeNull();
    cluster.down.clear();
    expect(names([...cluster.finish(payment), ...cluster.finish(order)])).toEqual([
      'created',
      'created',
    ]);
    expect(book(pay(a, b, 1n), pay(b, a, 1n))).toEqual(['debit_account_blocked', 'created']);
  });

  it('that an open chain may set or lift decides nothing yet', () => {
    const { cluster, stall } = setUp();
    const order = block(a);
    for (const [change, status] of [
      [order, 'debit_account_blocked'],
      [lift(order), 'created'],
    ] as const) {
      const open = stall(...chain(change, pay(c, b, 1n)));
      const payment = cluster.send([pay(a, c, 1n)]);
      pause(cluster);
      cluster.down.clear();
      cluster.finish(open);
      expect(names(cluster.finish(payment))).toEqual([status]);
    }
  });

  it('keeps its position among the events of a request', () => {
    const { book } = setUp();
    const order = block(a, Flag.blockingCredit);
    const salary = () => pay(b, a, 1n);
    expect(book(salary(), order, salary(), lift(order), salary())).toEqual([
      'created',
      'created',
      'credit_account_blocked',
      'created',
      'created',
    ]);
    const again = block(a, Flag.blockingCredit);
    book(again);
    expect(book(salary(), lift(again))).toEqual(['credit_account_blocked', 'created']);
  });

  it('of the far account comes before a lack of funds', () => {
    const { book } = setUp();
    book(block(b, Flag.blockingCredit));
    expect(book(pay(a, b, 1_000n))).toEqual(['credit_account_blocked']);
  });
});

describe('a busy account', () => {
  /** Thirty callers pay in turn, so that the account always has an open crossing, until `isDone`. */
  function keepBusy(
    cluster: BareCluster,
    payment: () => TransferFields,
    isDone: () => boolean,
  ): void {
    const calls: Call[] = [];
    cluster.runUntil(() => {
      for (let i = 0; i < 30; i += 1) {
        if (calls[i]?.results === null) continue;
        calls[i] = cluster.send([payment()]);
      }
      return isDone();
    }, 1_000);
  }

  it.each([
    ['a block', () => [block(a)], () => pay(a, b, 1n)],
    ['a sweep', () => [sweep(a, b)], () => (lastId % 2n === 0n ? pay(a, b, 1n) : pay(e, a, 3n))],
    [
      'a chain that sweeps it in its second unit',
      () => chain(pay(b, d, 1n), sweep(a, d)),
      () => pay(e, a, 3n),
    ],
  ])('does not starve %s', (_, events, payment) => {
    const { cluster, book } = setUp();
    book(pay(bank, a, 1_000_000n), pay(bank, e, 1_000_000n));
    let call: Call | null = null;
    const startMs = cluster.nowMs;
    keepBusy(cluster, payment, () => {
      if (cluster.nowMs > startMs + 50) call ??= cluster.send(events());
      return call?.results != null;
    });
    expect(new Set(names(call!.results))).toEqual(new Set(['created']));
  });

  it.each([
    ['a block', () => [block(a)], () => pay(a, e, 1n)],
    ['a sweep', () => [sweep(a, e)], () => pay(a, e, 1n)],
  ])('does not starve %s while another account waits for a unit', (_, events, payment) => {
    const { cluster, book, stall } = setUp();
    book(pay(bank, a, 1_000_000n));
    stall(pay(c, b, 1n));
    cluster.run(PRIORITY_STALLED_MS + 100);
    let call: Call | null = null;
    const startMs = cluster.nowMs;
    keepBusy(cluster, payment, () => {
      if (cluster.nowMs > startMs + 50) call ??= cluster.send(events());
      return call?.results != null;
    });
    expect(names(call!.results)).toEqual(['created']);
  });

  it('does not starve a block once its own far unit is back, while another stays away', () => {
    const { cluster, book, stall } = setUp();
    book(pay(bank, a, 1_000_000n));
    stall(pay(c, b, 1n));
    cluster.down.add(3);
    const paying = cluster.send([pay(a, e, 1n)]);
    cluster.run(100);
    const sweeping = cluster.send([sweep(c, bank)]);
    cluster.run(PRIORITY_STALLED_MS + 100);
    cluster.down.delete(3);
    cluster.runUntil(() => paying.results !== null);
    let call: Call | null = null;
    const startMs = cluster.nowMs;
    keepBusy(
      cluster,
      () => pay(a, e, 1n),
      () => {
        if (cluster.nowMs > startMs + 50) call ??= cluster.send([block(a)]);
        return call?.results != null;
      },
    );
    expect([names(call!.results), sweeping.results]).toEqual([['created'], null]);
  });

  it('is not held by a block if it begins to wait for a unit later than another account', () => {
    const { cluster, book, stall } = setUp();
    for (const account of [c, a]) {
      stall(pay(account, b, 1n));
      cluster.run(100);
      cluster.send([block(account)]);
      cluster.run(PRIORITY_STALLED_MS + 100);
    }
    const startMs = cluster.nowMs;
    expect(book(pay(a, e, 1n), pay(c, e, 1n))).toEqual(['created', 'created']);
    expect(cluster.nowMs - startMs).toBeLessThan(100);
  });

  it('is not held by a sweep that waits for a unit that is down', () => {
    const { cluster, book, stall } = setUp();
    stall(pay(a, b, 1n));
    cluster.send([sweep(a, c)]);
    cluster.run(PRIORITY_STALLED_MS + 100);
    const startMs = cluster.nowMs;
    expect(book(pay(a, e, 1n))).toEqual(['created']);
    expect(cluster.nowMs - startMs).toBeLessThan(100);
  });
});

describe('a chain over units', () => {
  it('sweeps and closes in one attempt', () => {
    const { cluster, book, balance } = setUp();
    const before = cluster.proposals;
    expect(book(...chain(sweep(a, b), close(a, b)))).toEqual(['created', 'created']);
    expect([balance(b), cluster.proposals - before]).toEqual([200n, 1]);
    expect(book(pay(b, a, 1n))).toEqual(['credit_account_already_closed']);
  });

  it('pays a waterfall from one payer', () => {
    const { book, balance } = setUp();
    const upTo = (credit: bigint, amount: bigint) =>
      pay(a, credit, amount, { flags: Flag.balancingDebit });
    book(...chain(upTo(d, 60n), upTo(e, 60n), upTo(b, 60n)));
    expect([a, d, e, b].map(balance)).toEqual([0n, 60n, 40n, 100n]);
  });

  /** Opens `length` accounts with a balance of 1 each, in the three units in rotation. */
  const openMany = (cluster: BareCluster, length: number) => {
    const ids = Array.from({ length }, (_, i) => accountIn(1 + (i % 3), 3 + Math.floor(i / 3)));
    cluster.createAccounts(ids.map((id) => accountOf({ id })));
    cluster.createTransfers(ids.map((id) => pay(bank, id, 1n)));
    return ids;
  };

  it('sweeps many accounts in one attempt for each unit', () => {
    const { cluster, book, balance } = setUp();
    const ids = openMany(cluster, 150);
    const before = cluster.proposals;
    book(...chain(...ids.map((id) => sweep(id, a))));
    expect([balance(a), cluster.proposals - before]).toEqual([250n, 3]);
  });

  it('ends though each of its sweeps depends on the one before, and units are slow', () => {
    const { cluster, balance } = setUp();
    const ids = openMany(cluster, 111);
    const call = cluster.send(chain(...ids.slice(1).map((id, i) => sweep(ids[i]!, id))));
    // Each attempt takes a second.
    let attempts = cluster.proposals;
    cluster.runUntil(() => {
      if (cluster.proposals > attempts) cluster.nowMs += 1_000;
      attempts = cluster.proposals;
      return call.results !== null || call.error !== null;
    });
    expect([call.error, balance(ids.at(-1)!)]).toEqual([null, 111n]);
  });

  it('may be as long as a request, and balance', () => {
    const { book, balance } = setUp();
    const zeros = Array.from({ length: EVENTS_PER_REQUEST_MAX - 1 }, () => pay(b, a, 0n));
    expect(new Set(book(...chain(...zeros, sweep(a, b))))).toEqual(new Set(['created']));
    expect(balance(b)).toBe(200n);
  });

  it.each([
    ['no member', 1, 1, TransferStatus.exceeds_credits],
    ['the registry', 0, 0, TransferStatus.exceeds_credits],
    ['a unit that does not exist', 0, 9, TransferStatus.exceeds_credits],
    ['no refusal', 0, 1, 0],
  ])("yields if a broken peer's provisional refusal names %s", (_, member, unit, status) => {
    const { cluster } = setUp();
    const records = packTransfers([pay(a, c, 1n)]);
    const packer = new SubBatchPacker(cluster.context.slab, 'transfers', records, 1);
    const doubt = provisionalOf(provisionalStatus(unit, status), member);
    const { words } = cluster.of(1).commit(packer.pack([0], SubBatchFlag.overUnits, doubt));
    expect([words[0], cluster.of(1).plain.openCrossingCount]).toEqual([
      InternalStatus.gives_way,
      0,
    ]);
  });

  it('is sent again if its unit has lost its ordering hints in a restart', () => {
    const { cluster, book, stall } = setUp();
    cluster.down.add(1);
    const doomed = cluster.send([pay(b, a, 101n)]);
    cluster.run(100);
    cluster.down.clear();
    cluster.runUntil(() => cluster.of(1).plain.openCrossingCount > 0);
    cluster.of(1).batch();
    cluster.failOver(1);
    expect(names(cluster.finish(doomed))?.[0]).toMatch(/exceeds_credits|id_already_failed/);
    cluster.settle();
    const call = stall(pay(b, c, 150n), pay(a, b, 100n));
    cluster.of(1).batch();
    cluster.failOver(1);
    cluster.down.clear();
    expect(names(cluster.finish(call))?.[0]).toBe('exceeds_credits');
    expect(book(pay(b, c, 200n))).toEqual(['created']);
  });
});
