import { describe, expect, it, vi } from 'vitest';
import {
  AccountFlag,
  PendingState,
  RECORD_WORDS,
  RuleVersion,
  TransferFlag,
} from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import {
  type AccountFields,
  accountOf,
  idWords,
  packAccounts,
  packTransfers,
  type TransferFields,
  transferOf,
} from '../../ledger/testing/records.ts';
import { encodeTransfers } from '../../server/core/codec/read-responses.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { Gateway, GatewayDone } from '../../server/core/gateway/api.ts';
import { MARK_KEPT_MS, READ_WAIT_MS_MAX } from '../../server/core/limits.ts';
import { RequestKind } from '../../server/core/peers/messages.ts';
import {
  ConsistentReads,
  ConsistentStep,
  headerOf,
  STEP_HEADER_WORDS,
  StepWord,
} from '../../server/core/reads/consistent-reads.ts';
import type { AccountTransfersRequest } from '../../server/core/reads/query.ts';
import { SequenceRuns } from '../../server/core/reads/sequence-runs.ts';
import { ALL, fourOf } from '../../server/core/reads/testing/query.ts';
import type { LedgerUnit } from '../../server/core/unit/unit.ts';
import { concat } from '../../server/core/words.ts';
import { accountsIn, BusyAccounts, statementIn, transfersIn } from '../testing/busy-accounts.ts';
import { LEDGER, statusesOf, ThreeUnits, UNITS } from '../testing/three-units.ts';

const F = TransferFlag;
const SPREAD = (2n ** 64n - 2n) << 64n;
const SERVERS = [1, 2, 3];

/**
 * Server 3 is near one server that leads units and far from the other, so that it reads the units
 * at moments between which whole transfers are booked.
 */
function skewedUnits(): ThreeUnits {
  const roundTrips = [
    { zones: ['hz1', 'sh1'], ms: 1 },
    { zones: ['hz2', 'sh1'], ms: 30, jitterMs: 2 },
  ] as const;
  return upgraded(new ThreeUnits({ roundTrips }));
}

function upgraded(units: ThreeUnits): ThreeUnits {
  units.until(() =>
    replicasOf(units).every(({ machine }) => machine.ruleVersion >= RuleVersion.serializable),
  );
  return units;
}

function replicasOf({ world }: ThreeUnits, unit?: number): LedgerUnit[] {
  const all = world.hosts.flatMap(({ server }) => server?.units ?? []);
  return all.filter((replica) => unit === undefined || replica.unit === unit);
}

/** A paused unit answers reads, and puts nothing into its log. */
function pause(units: ThreeUnits, unit: number, isPaused = true): void {
  for (const replica of replicasOf(units, unit)) replica.isPaused = isPaused;
}

/** What a request is answered with, once it is. */
interface Asked {
  error?: EvenkeelError | null;
  words?: Uint32Array;
}

function start(send: (done: GatewayDone) => void): Asked {
  const asked: Asked = {};
  send((error, words) => Object.assign(asked, { error, words }));
  return asked;
}

function wait({ world: { scheduler } }: ThreeUnits, ms: number): void {
  scheduler.after(1_000 * ms, 'waited', () => {});
  scheduler.run(scheduler.nowUs + 1_000 * ms);
}

/** Has an account in each unit, without limits. */
function quietUnits(): ThreeUnits {
  const units = upgraded(new ThreeUnits());
  units.create(units.customers.map((id) => accountOf({ id, ledger: LEDGER })));
  return units;
}

/** Leaves the transfer, from unit 1 to unit 2, open in the first and undecided in the second. */
function leaveOpen(units: ThreeUnits, fields: Partial<TransferFields>): void {
  const [debit, credit] = units.customers as [bigint, bigint];
  pause(units, 2);
  const records = packTransfers([transferOf({ ledger: LEDGER, debit, credit, ...fields })]);
  units.gateway(1).createTransfers(records, 1, false, () => {});
  wait(units, 50);
}

/** Lets unit 2 decide what is open, and keeps unit 1 from completing it. */
function leaveDecided(units: ThreeUnits): void {
  pause(units, 1);
  pause(units, 2, false);
  wait(units, 50);
}

function lookUp(units: ThreeUnits, ...ids: bigint[]): Asked {
  const asked = start((done) => units.gateway(1).lookupTransfers(wordsOf(ids), ids.length, done));
  wait(units, 100);
  return asked;
}

function statesOf({ words }: Asked): [bigint, number][] | undefined {
  return words && transfersIn(words).map(({ id, state }) => [id, state]);
}

function wordsOf(ids: readonly bigint[]): Uint32Array {
  return concat(ids.map((id) => idWords(id)));
}

function queriesOf(ids: readonly bigint[], more = {}): AccountTransfersRequest[] {
  return ids.map((id) => ({ ...ALL, accountId: idWords(id), balances: true, ...more }));
}

function sumOf(accounts: readonly AccountFields[], of: (account: AccountFields) => bigint): bigint {
  return accounts.reduce((sum, account) => sum + of(account), 0n);
}

/** The accounts add up to nothing, and none is beyond its limit. */
function isLevel(accounts: readonly AccountFields[]): boolean {
  const limited = accounts.filter(({ flags }) => flags & AccountFlag.debitsMustNotExceedCredits);
  if (limited.some((one) => one.debitsPending + one.debitsPosted > one.creditsPosted)) return false;
  const posted = sumOf(accounts, (one) => one.debitsPosted - one.creditsPosted);
  return posted === 0n && sumOf(accounts, (one) => one.debitsPending - one.creditsPending) === 0n;
}

/** Each of the servers is asked again as soon as it has answered, for so long. Counts the answers. */
function keepAsking(
  units: ThreeUnits,
  ms: number,
  ask: (gateway: Gateway, next: (error: EvenkeelError | null) => void) => void,
  servers = SERVERS,
): number {
  const { scheduler } = units.world;
  const untilUs = scheduler.nowUs + 1_000 * ms;
  let [answers, asking] = [0, servers.length];
  const go = (server: number) =>
    ask(units.gateway(server), (error) => {
      expect(error).toBeNull();
      answers += 1;
      if (scheduler.nowUs > untilUs) asking -= 1;
      else scheduler.after(1_000 * (answers % 23), 'read', () => go(server));
    });
  for (const server of servers) go(server);
  units.until(() => asking === 0);
  return answers;
}

/** Books these steps round after round, each once the one before is acknowledged. */
function keepBooking(units: ThreeUnits, steps: ((id: bigint) => Partial<TransferFields>)[]): void {
  const book = (id: bigint) => {
    const fields = steps[Number(id) % steps.length]!(id);
    const records = packTransfers([transferOf({ id, ledger: LEDGER, ...fields })]);
    units.gateway(1).createTransfers(records, 1, false, (_error, results) => {
      expect(statusesOf(results)).toEqual([TransferStatus.created]);
      book(id + 1n);
    });
  };
  book(BigInt(steps.length));
}

describe('consistent reads of busy accounts', () => {
  it('give a constant total, which ordinary reads do not, and write nothing', () => {
    const units = skewedUnits();
    const { ids } = new BusyAccounts(units, 8, [1, 2]);
    const uneven = (consistent: boolean, ms: number) => {
      let count = 0;
      const answers = keepAsking(units, ms, (gateway, next) => {
        const done = (error: EvenkeelError | null, words: Uint32Array) => {
          if (!isLevel(accountsIn(words))) count += 1;
          next(error);
        };
        gateway.lookupAccounts(wordsOf(ids), ids.length, done, consistent);
      });
      expect(answers).toBeGreaterThan(ms / 20);
      return count;
    };
    expect(uneven(false, 300)).toBeGreaterThan(0);
    expect(uneven(true, 2_000)).toBe(0);
    expect(units.world.host(1).server!.units.map(({ machine }) => machine.epoch)).toEqual([
      0, 0, 0,
    ]);
  });

  it('give statements with whole chains, all that was acknowledged, and balances that fit', () => {
    const units = skewedUnits();
    const busy = new BusyAccounts(units, 5, [1, 2]);
    let expiries = 0;
    keepAsking(units, 1_800, (gateway, next) => {
      const acknowledged = [...busy.acknowledged];
      gateway.consistentStatements(queriesOf(busy.ids), (error, pages) => {
        const shown = busy.expectAgreement(pages.map(({ words }) => statementIn(words)));
        busy.expectWhole(shown, busy.sent);
        expect(acknowledged.filter((id) => !shown.has(id))).toEqual([]);
        expiries = [...shown.values()].filter(({ state }) => state === PendingState.expired).length;
        next(error);
      });
    });
    expect(expiries).toBeGreaterThan(10);
  });

  it('find whole chains, and pending states that fit the posts and voids', () => {
    const units = skewedUnits();
    const busy = new BusyAccounts(units, 8, [1, 2]);
    // Most of these ids are not sent yet.
    const ids = Array.from({ length: 1_500 }, (_, i) => BigInt(1_001 + i));
    keepAsking(units, 600, (gateway, next) => {
      const acknowledged = [...busy.acknowledged];
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        const shown = new Map(transfersIn(words).map((row) => [row.id, row]));
        busy.expectWhole(shown, busy.sent);
        expect(acknowledged.filter((id) => !shown.has(id))).toEqual([]);
        next(error);
      };
      gateway.lookupTransfers(wordsOf(ids), ids.length, done, true);
    });
  });

  it('never show money that has come through an unread account without where it came from', () => {
    const units = skewedUnits();
    const [a, c, b] = units.customers as [bigint, bigint, bigint];
    const flags = AccountFlag.debitsMustNotExceedCredits;
    units.create(
      [a, b, c].map((id) => accountOf({ id, ledger: LEDGER, flags: id === b ? flags : 0 })),
    );
    keepBooking(units, [
      () => ({ debit: a, credit: b, amount: 1n }),
      () => ({ debit: b, credit: c, amount: 1n }),
    ]);
    keepAsking(units, 600, (gateway, next) => {
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        const [from, to] = accountsIn(words);
        expect([0n, 1n]).toContain(from!.debitsPosted - to!.creditsPosted);
        next(error);
      };
      gateway.lookupAccounts(wordsOf([a, c]), 2, done, true);
    });
  });

  it('sum up a spread account with whole chains', () => {
    const units = skewedUnits();
    const [a, b] = units.customers as [bigint, bigint];
    const spread = accountOf({ id: SPREAD + 1n, ledger: LEDGER, flags: AccountFlag.spread });
    units.create([spread, ...[a, b].map((id) => accountOf({ id, ledger: LEDGER }))]);
    const pass = (id: bigint) => {
      const chain = [
        transferOf({
          id,
          ledger: LEDGER,
          debit: a,
          credit: spread.id,
          amount: 5n,
          flags: F.linked,
        }),
        transferOf({ id: id + 1n, ledger: LEDGER, debit: spread.id, credit: b, amount: 5n }),
      ];
      units.gateway(1).createTransfers(packTransfers(chain), 2, false, () => pass(id + 2n));
    };
    pass(1n);
    let passed = 0n;
    keepAsking(units, 600, (gateway, next) => {
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        const [sum] = accountsIn(words);
        expect(sum!.debitsPosted).toBe(sum!.creditsPosted);
        passed = sum!.debitsPosted;
        next(error);
      };
      gateway.lookupAccounts(wordsOf([spread.id]), 1, done, true);
    });
    expect(passed).toBeGreaterThan(100n);
  });

  it('show an account as closed exactly while they show the transfer that closes it', () => {
    const units = skewedUnits();
    const [a, b] = units.customers as [bigint, bigint];
    units.create([a, b].map((id) => accountOf({ id, ledger: LEDGER })));
    const both = { debit: a, credit: b, amount: 1n };
    keepBooking(units, [
      () => ({ ...both, flags: F.pending | F.closingDebit | F.closingCredit }),
      (id) => ({ ...both, pendingId: id - 1n, flags: F.voidPendingTransfer }),
    ]);
    const seen = new Set<string>();
    keepAsking(units, 600, (gateway, next) => {
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        const [from, to] = accountsIn(words);
        const closed = [from!, to!].map(({ flags }) => (flags & AccountFlag.closed) !== 0);
        seen.add([from!.debitsPending, to!.creditsPending, ...closed].join());
        next(error);
      };
      gateway.lookupAccounts(wordsOf([a, b]), 2, done, true);
    });
    expect([...seen].sort()).toEqual(['0,0,false,false', '1,1,true,true']);
  });

  it('show a block exactly while they show the chain that sets it', () => {
    const units = skewedUnits();
    const [a, b] = units.customers as [bigint, bigint];
    units.create([a, b].map((id) => accountOf({ id, ledger: LEDGER })));
    units.create([accountOf({ id: SPREAD, ledger: LEDGER, flags: AccountFlag.spread })]);
    const block = { credit: SPREAD, amount: 0n, ledger: LEDGER };
    const book = (id: bigint, isLift: boolean) => {
      const flags = F.blockingDebit | (isLift ? F.voidPendingTransfer : F.pending);
      const pendingId = (own: bigint) => (isLift ? own - 2n : 0n);
      const chain = [
        transferOf({ ...block, id, debit: a, pendingId: pendingId(id), flags: flags | F.linked }),
        transferOf({ ...block, id: id + 1n, debit: b, pendingId: pendingId(id + 1n), flags }),
      ];
      units.gateway(1).createTransfers(packTransfers(chain), 2, false, (_error, results) => {
        expect(statusesOf(results)).toEqual([TransferStatus.created, TransferStatus.created]);
        book(id + 2n, !isLift);
      });
    };
    book(2n, false);
    const seen = new Set<string>();
    const queries = queriesOf([a, b], { balances: false, blocks: true });
    keepAsking(units, 600, (gateway, next) => {
      gateway.consistentStatements(queries, (error, pages) => {
        const shown = pages.map(({ words }) => [
          accountsIn(words.subarray(0, RECORD_WORDS))[0]!.flags,
          transfersIn(words.subarray(RECORD_WORDS)).length,
        ]);
        seen.add(shown.join());
        next(error);
      });
    });
    expect([...seen].sort()).toEqual(['0,0,0,0', '128,1,128,1']);
  });

  it('show all accounts of a chain or none', () => {
    const units = skewedUnits();
    const chains = Array.from({ length: 100 }, (_, i) =>
      UNITS.map((unit) => units.accountIn(unit, BigInt(1_000 * (i + 1)))),
    );
    const create = ([ids, ...rest]: bigint[][]) => {
      if (ids === undefined) return;
      const flags = (i: number) => (i < 2 ? AccountFlag.linked : 0);
      const accounts = ids.map((id, i) => accountOf({ id, ledger: LEDGER, flags: flags(i) }));
      units.gateway(1).createAccounts(packAccounts(accounts), 3, () => create(rest));
    };
    create(chains);
    keepAsking(units, 600, (gateway, next) => {
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        const found = accountsIn(words).map(({ id }) => id);
        expect(found).toEqual(chains.slice(0, found.length / 3).flat());
        next(error);
      };
      gateway.lookupAccounts(wordsOf(chains.flat()), 300, done, true);
    });
  });

  it('continue with pages that skip no row', () => {
    const units = skewedUnits();
    const busy = new BusyAccounts(units, 12, [1, 2]);
    const listed: { query: AccountTransfersRequest; ids: bigint[] }[] = [];
    const newest = new Map<bigint, number>();
    keepAsking(units, 500, (gateway, next) => {
      // The limit is a little above what was last seen, so that pages end near the cut.
      const queries = busy.ids.flatMap((id) =>
        [1, 2, 3, 4].flatMap((more) =>
          queriesOf([id], { limit: (newest.get(id) ?? 0) + 2 * more }),
        ),
      );
      gateway.consistentStatements(queries, (error, pages) => {
        pages.forEach(({ words, token }, i) => {
          const { account, rows } = statementIn(words);
          newest.set(account.id, Math.max(rows.length, newest.get(account.id) ?? 0));
          const query = { ...queries[i]!, limit: ALL.limit, pageToken: token };
          if (token.length > 0) listed.push({ query, ids: rows.map(({ id }) => id) });
        });
        next(error);
      });
    });
    busy.stop();
    keepAsking(units, 100, (gateway, next) => gateway.lookupAccounts(idWords(1n), 1, next));
    const idsOf = (query: AccountTransfersRequest) =>
      statementIn(units.request((to, done) => to.accountTransfers(query, done))).rows.map(
        ({ id }) => id,
      );
    const whole = new Map(
      queriesOf(busy.ids).map((query) => [query.accountId.join(), idsOf(query)]),
    );
    expect(listed.length).toBeGreaterThan(20);
    for (const { ids, query } of listed) {
      const all = whole.get(query.accountId.join())!;
      expect([...ids, ...idsOf({ ...query, limit: 1 })]).toEqual(all.slice(0, ids.length + 1));
    }
  });

  it('stay right while a leader is killed', () => {
    const units = upgraded(new ThreeUnits());
    const { ids } = new BusyAccounts(units, 6, [1, 3]);
    units.world.scheduler.after(100_000, 'kill', () => units.world.kill(2));
    const ask = (gateway: Gateway, next: (error: EvenkeelError | null) => void) => {
      const done = (error: EvenkeelError | null, words: Uint32Array) => {
        expect(isLevel(accountsIn(words))).toBe(true);
        next(error);
      };
      gateway.lookupAccounts(wordsOf(ids), ids.length, done, true);
    };
    expect(keepAsking(units, 2_000, ask, [1, 1, 1, 3, 3, 3])).toBeGreaterThan(50);
  });
});

describe('a consistent read', () => {
  const read = (units: ThreeUnits, ids: readonly bigint[]) =>
    start((done) => units.gateway(1).lookupAccounts(wordsOf(ids), ids.length, done, true));

  it('needs no other unit for quiet accounts, and else ends as unavailable in time', () => {
    const units = quietUnits();
    for (const replica of replicasOf(units, 3)) replica.receive = () => {};
    const two = units.customers.slice(0, 2);
    const quiet = read(units, two);
    wait(units, 50);
    expect(accountsIn(quiet.words!).map(({ id }) => id)).toEqual(two);
    leaveOpen(units, {});
    const busy = read(units, two);
    wait(units, READ_WAIT_MS_MAX - 50);
    expect(busy).toEqual({});
    wait(units, 100);
    expect(busy.error).toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('of unit 3;'),
    });
  });

  it('leaves out an undecided transfer at once, and waits for both sides of a decided one', () => {
    const units = quietUnits();
    const two = units.customers.slice(0, 2);
    const sums = ({ words }: Asked) =>
      accountsIn(words!).map((one) => [one.debitsPending, one.debitsPosted, one.creditsPosted]);
    leaveOpen(units, { amount: 7n });
    const undecided = read(units, two);
    wait(units, 50);
    expect(sums(undecided)).toEqual([
      [0n, 0n, 0n],
      [0n, 0n, 0n],
    ]);
    leaveDecided(units);
    const decided = read(units, two);
    wait(units, 50);
    expect(decided).toEqual({});
    pause(units, 1, false);
    wait(units, 100);
    expect(sums(decided)).toEqual([
      [0n, 7n, 0n],
      [0n, 0n, 7n],
    ]);
  });

  it('begins again if a unit has dropped its notes meanwhile', () => {
    const units = quietUnits();
    leaveOpen(units, { amount: 7n });
    leaveDecided(units);
    const asked = read(units, units.customers);
    wait(units, MARK_KEPT_MS + 500);
    pause(units, 1, false);
    wait(units, 100);
    expect(accountsIn(asked.words!).map((one) => one.debitsPosted + one.creditsPosted)).toEqual([
      7n,
      7n,
      0n,
    ]);
  });

  it('shows an expiry once both units have it', () => {
    const units = quietUnits();
    const [debit, credit] = units.customers as [bigint, bigint];
    units.book({ debit, credit, amount: 7n, flags: F.pending, timeout: 1 });
    pause(units, 2);
    wait(units, 3_000);
    expect(units.lookUp(debit)[0]!.debitsPending).toBe(0n);
    const shown = () => {
      const accounts = read(units, [debit, credit]);
      const transfer = start((done) =>
        units.gateway(1).lookupTransfers(idWords(1n), 1, done, true),
      );
      wait(units, 50);
      const [from, to] = accountsIn(accounts.words!);
      return [from!.debitsPending, to!.creditsPending, statesOf(transfer)];
    };
    expect(shown()).toEqual([7n, 7n, [[1n, PendingState.pending]]]);
    pause(units, 2, false);
    wait(units, 50);
    expect(shown()).toEqual([0n, 0n, [[1n, PendingState.expired]]]);
  });

  it('does not end a server if a broken peer counts a post without its pending transfer', () => {
    const units = quietUnits();
    const [debit, credit] = units.customers as [bigint, bigint];
    // A read of transfers is recorded by each unit's leader.
    const answers = vi.spyOn(ConsistentReads.prototype, 'answer');
    units.request((to, done) => to.lookupTransfers(idWords(1n), 1, done, true));
    const call = answers.mock.calls.findIndex(([source]) =>
      replicasOf(units, 1).some((one) => one === source),
    );
    const [[leader], reads] = [
      answers.mock.calls[call]!,
      answers.mock.contexts[call] as ConsistentReads,
    ];
    answers.mockRestore();
    const head = headerOf(ConsistentStep.read, leader.machine.index);
    units.book({ debit, credit, flags: F.pending });
    units.book({ id: 2n, debit, credit, pendingId: 1n, flags: F.postPendingTransfer });
    const second = new SequenceRuns();
    second.add(2, 2, 1);
    head[StepWord.kind] = RequestKind.lookupAccounts;
    head[StepWord.runsWords] = second.pack().length;
    const answer = reads.answer(leader, concat([head, second.pack(), idWords(debit)]), 0);
    expect(accountsIn(answer.subarray(STEP_HEADER_WORDS))).toMatchObject([
      { debitsPending: 0n, debitsPosted: 0n },
    ]);
  });
});

describe('an ordinary lookup', () => {
  it('finds a transfer once the credit side shows it, and not before', () => {
    const units = quietUnits();
    leaveOpen(units, {});
    expect(statesOf(lookUp(units, 1n))).toEqual([]);
    leaveDecided(units);
    expect(units.lookUp(units.customers[1]!)[0]!.creditsPosted).toBe(10n);
    const asked = lookUp(units, 1n);
    pause(units, 1, false);
    wait(units, 100);
    expect(statesOf(asked)).toEqual([[1n, PendingState.none]]);
  });

  it('finds a post, and its pending transfer as posted, once the credit side shows that', () => {
    const units = quietUnits();
    const [debit, credit] = units.customers as [bigint, bigint];
    units.book({ debit, credit, flags: F.pending });
    leaveOpen(units, { id: 2n, pendingId: 1n, flags: F.postPendingTransfer });
    expect(statesOf(lookUp(units, 1n, 2n))).toEqual([[1n, PendingState.pending]]);
    leaveDecided(units);
    const asked = [lookUp(units, 1n), lookUp(units, 2n)];
    expect(asked.map(statesOf)).toEqual([[[1n, PendingState.posted]], undefined]);
    pause(units, 1, false);
    wait(units, 100);
    expect(asked.map(statesOf)).toEqual([[[1n, PendingState.posted]], [[2n, PendingState.none]]]);
  });

  it('does not wait for the credit side to follow an expiry', () => {
    const units = quietUnits();
    const [debit, credit] = units.customers as [bigint, bigint];
    units.book({ debit, credit, flags: F.pending, timeout: 1 });
    pause(units, 2);
    wait(units, 3_000);
    expect(statesOf(lookUp(units, 1n))).toEqual([[1n, PendingState.expired]]);
  });

  it('gives the same transfer from its credit side if the debit side is not booked in time', () => {
    const units = quietUnits();
    units.book({ id: 2n, debit: units.customers[2]!, credit: units.customers[1]! });
    leaveOpen(units, { flags: F.pending, timeout: 60 });
    leaveDecided(units);
    const asked = lookUp(units, 1n, 2n);
    wait(units, READ_WAIT_MS_MAX);
    expect(statesOf(asked)).toEqual([
      [1n, PendingState.pending],
      [2n, PendingState.none],
    ]);
    pause(units, 1, false);
    expect(encodeTransfers(asked.words!)).toEqual(encodeTransfers(lookUp(units, 1n, 2n).words!));
  });

  it('ends as unavailable if the debit side of a post is not booked in time', () => {
    const units = quietUnits();
    const [debit, credit] = units.customers as [bigint, bigint];
    units.book({ debit, credit, flags: F.pending });
    leaveOpen(units, { id: 2n, pendingId: 1n, flags: F.postPendingTransfer });
    leaveDecided(units);
    const asked = lookUp(units, 2n);
    wait(units, READ_WAIT_MS_MAX);
    expect(asked.error?.code).toBe('unavailable');
  });

  it.each([
    [1, 2],
    [2, 1],
  ])(
    'gives the first of two transfers with one id, booked in units %i and %i, at every server',
    (...order) => {
      const units = quietUnits();
      for (const unit of order) {
        const [debit, credit] = [units.accountIn(unit), units.accountIn(unit, 100n)];
        units.create([accountOf({ id: credit, ledger: LEDGER })]);
        expect(units.book({ debit, credit, amount: BigInt(unit) })[0]).toBe(TransferStatus.created);
        wait(units, 100);
      }
      const amounts = Array.from({ length: 12 }, (_, i) => {
        const words = units.request((to, done) =>
          to.lookupTransfers(idWords(1n), 1, done, i % 2 === 0),
        );
        return Number(transfersIn(words)[0]!.amount);
      });
      expect(amounts).toEqual(Array(12).fill(order[0]));
    },
  );
});

it('the balances of past times never show a transfer that another unit has refused', () => {
  const units = quietUnits();
  const debit = units.customers[0]!;
  const { timestamp: from } = units.lookUp(debit)[0]!;
  leaveOpen(units, { credit: units.accountIn(2, 100n) });
  pause(units, 2, false);
  wait(units, 50);
  // Followers learn of the commit with the next heartbeat, which may come later.
  const leader = replicasOf(units, 1).find((replica) => replica.leads)!;
  expect(leader.machine.openCrossingCount).toBe(0);
  for (let ms = 0n; ms < 150n; ms += 10n) {
    const at = from + ms * 1_000_000n;
    const words = units.request((to, done) => to.accountBalance(idWords(debit), at, done));
    expect(fourOf(words)).toEqual([0n, 0n, 0n, 0n]);
  }
});
