import { describe, expect, it } from 'vitest';
import { AccountWord, RECORD_WORDS, RESULT_WORDS } from '../../../ledger/layout.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import type { Router, RouterDone } from '../peers/router.ts';
import { encodeLedgers } from '../registry/request.ts';
import type { RegistryUnit } from '../registry/unit.ts';
import { slotOwners } from '../topology.ts';
import { UnitGateway } from './gateway.ts';
import { RegistryLedgers } from './ledgers.ts';
import { OpenRequests } from './open-requests.ts';

const TOPOLOGY = {
  zones: [],
  servers: [],
  units: 1,
  ledgers: [{ ledger: 978, currency: 'EUR', scale: 2 }],
};

const EUR = { ledger: 978, currency: 'EUR', scale: 2 };

const EVER = { fromTimestamp: 0n, toTimestamp: 0n, reversed: false, limit: 1 };

interface Asked {
  readonly unit: number;
  readonly kind: number;
  readonly done: RouterDone;
  cancelled: boolean;
}

function setUp() {
  const registry = {
    topology: null as typeof TOPOLOGY | null,
    slotOwners: slotOwners(1),
    knowsLedger: (ledger: number) => ledger === EUR.ledger,
  };
  const clock = { nowMs: 0 };
  const asked: Asked[] = [];
  const request = (unit: number, kind: number, _words: Uint32Array, done: RouterDone) => {
    const entry = { unit, kind, done, cancelled: false };
    asked.push(entry);
    return {
      cancel: () => {
        entry.cancelled = true;
      },
    };
  };
  const router = {
    request,
    proposeOrFail: (unit: number, words: Uint32Array, done: RouterDone) =>
      request(unit, RequestKind.propose, words, done),
  } as unknown as Router;
  const open = new OpenRequests(() => {});
  const gateway = new UnitGateway({
    registry: registry as unknown as RegistryUnit,
    router,
    ledgers: new RegistryLedgers(router, open),
    open,
    nowMs: () => clock.nowMs,
    random: () => 0,
    randomWords: (count) => new Uint32Array(count),
    wake: () => {},
  });
  return { registry, gateway, open, asked, clock };
}

/** Makes an account in each of these ledgers. */
function accountsOf(...ledgers: number[]): Uint32Array {
  const records = new Uint32Array(ledgers.length * RECORD_WORDS);
  ledgers.forEach((ledger, i) => {
    records[i * RECORD_WORDS + AccountWord.ledger] = ledger;
  });
  return records;
}

describe('UnitGateway', () => {
  it('throws on a write whose count is wrong, and does not count it', () => {
    const { gateway } = setUp();
    const create = (count: number) => () => gateway.createAccounts(accountsOf(5), count, () => {});
    expect(create(0)).toThrow('no events');
    expect(create(2)).toThrow('fewer records than events');
    expect(gateway.load).toEqual({ requests: 0, bytes: 0 });
  });

  it('answers what needs no unit too, but never before the caller has its handle', () => {
    const { registry, gateway } = setUp();
    registry.topology = TOPOLOGY;
    const answers: (string | null)[] = [];
    gateway.lookupAccounts(new Uint32Array(0), 0, (error) => answers.push(error?.code ?? null));
    expect(answers).toEqual([]);
    gateway.runDue();
    expect(answers).toEqual([null]);
    expect(gateway.load).toEqual({ requests: 0, bytes: 0 });
  });

  it('refuses a ledger only when the registry’s leader does not know it either, naming the event', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const errors: string[] = [];
    gateway.createAccounts(accountsOf(978, 0, 5), 3, (error) => errors.push(error!.message));
    expect(asked.map(({ unit, kind }) => [unit, kind])).toEqual([[0, RequestKind.listLedgers]]);
    expect(errors).toEqual([]);
    asked[0]!.done(0, encodeLedgers([{ ledger: 7, currency: 'Points', scale: 0 }, EUR]));
    expect(errors).toEqual([
      'unknown_ledger: accounts[2].ledger: there is no ledger 5; known are 7 (Points), 978 (EUR)',
    ]);
    expect(asked).toHaveLength(1);
  });

  it('takes a ledger that was added elsewhere and that this server has not heard of', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    gateway.createTransfers(accountsOf(5), 1, false, () => {});
    asked[0]!.done(0, encodeLedgers([{ ledger: 5, currency: 'Points', scale: 0 }, EUR]));
    expect(asked.map(({ unit, kind }) => [unit, kind])).toEqual([
      [0, RequestKind.listLedgers],
      [1, RequestKind.propose],
    ]);
  });

  it('asks nothing more for a request that was cancelled while the registry was asked', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const answers: unknown[] = [];
    gateway.createAccounts(accountsOf(5), 1, (error) => answers.push(error)).cancel();
    expect(asked[0]!.cancelled).toBe(true);
    asked[0]!.done(0, encodeLedgers([{ ledger: 5, currency: 'Points', scale: 0 }]));
    expect([asked.length, answers.length, gateway.load.requests]).toEqual([1, 0, 0]);
  });

  it('asks nobody for the accounts of a unit that does not exist', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const errors: (string | undefined)[] = [];
    gateway.queryAccounts({ ...EVER, unit: 2 }, (error) => errors.push(error?.message));
    gateway.runDue();
    expect([errors, asked]).toEqual([[expect.stringContaining('unit: 2, must be 1 .. 1')], []]);
  });

  it('seals nothing for a trial balance of an unknown ledger', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const errors: (string | undefined)[] = [];
    gateway.trialBalance(0, (error) => errors.push(error?.code), 5);
    asked[0]!.done(0, encodeLedgers([EUR]));
    expect([errors, asked.length]).toEqual([['unknown_ledger'], 1]);
  });

  it('refuses a query of an unknown ledger, which would otherwise look like an empty one', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const errors: (string | undefined)[] = [];
    const query = { ...EVER, ledger: 5 };
    const done = (error: Error | null) => errors.push(error?.message);
    gateway.queryAccounts(query, done);
    gateway.queryTransfers(query, done);
    gateway.queryTransfers(query, done).cancel();
    expect(asked.map(({ unit, kind }) => [unit, kind])).toEqual(
      Array(3).fill([0, RequestKind.listLedgers]),
    );
    asked[0]!.done(0, encodeLedgers([EUR]));
    asked[1]!.done(0, encodeLedgers([{ ledger: 5, currency: 'Points', scale: 0 }]));
    expect(errors).toEqual(['unknown_ledger: ledger: there is no ledger 5; known are 978 (EUR)']);
    expect(asked[2]!.cancelled).toBe(true);
    expect(asked.slice(3).map(({ kind }) => kind)).toEqual([RequestKind.queryTransfers]);
    gateway.queryAccounts({ ...query, ledger: 978 }, done);
    expect(asked.at(-1)!.kind).toBe(RequestKind.queryAccounts);
    expect(gateway.load.requests).toBe(2);
  });

  it('refuses a wrong token also where it first had to ask for the ledger', () => {
    const { registry, gateway, asked } = setUp();
    registry.topology = TOPOLOGY;
    const errors: (string | undefined)[] = [];
    const query = { ...EVER, ledger: 5, pageToken: Uint8Array.of(1) };
    gateway.queryAccounts(query, (error) => errors.push(error?.code));
    asked[0]!.done(0, encodeLedgers([{ ledger: 5, currency: 'Points', scale: 0 }]));
    expect(errors).toEqual(['invalid_request']);
  });

  it('holds requests until the slot map is known, and forgets those cancelled before', () => {
    const { registry, gateway, asked } = setUp();
    const done = () => {};
    gateway.lookupAccounts(new Uint32Array(4), 1, done).cancel();
    gateway.lookupAccounts(new Uint32Array(4), 1, done);
    expect(gateway.load).toEqual({ requests: 1, bytes: 16 });
    registry.topology = TOPOLOGY;
    gateway.runDue();
    expect(asked.map(({ unit }) => unit)).toEqual([1]);
  });
});

describe('what a gateway counts', () => {
  it('is how each request has ended, once', () => {
    const { registry, gateway, open, asked } = setUp();
    registry.topology = TOPOLOGY;
    const create = () => gateway.createAccounts(accountsOf(978), 1, () => {});
    create();
    asked[0]!.done(ReplyOutcome.done, new Uint32Array(RESULT_WORDS));
    create();
    asked[1]!.done(ReplyOutcome.diskFull, new Uint32Array(0));
    const handle = create();
    handle.cancel();
    handle.cancel();
    gateway.openCrossings({ unit: 2, minAgeMs: 0, limit: 1 }, () => {});
    gateway.runDue();
    create();
    open.failAll('cut off');
    expect(gateway.ends).toEqual({
      answered: 1,
      refused: 1,
      diskFull: 1,
      sentAway: 1,
      cancelled: 1,
    });
  });
});

describe('a gateway that is cut off', () => {
  it('fails each waiting request once, with an unknown outcome', () => {
    const { registry, gateway, open, asked } = setUp();
    const errors: (string | undefined)[] = [];
    const ask = () =>
      gateway.createAccounts(accountsOf(978), 1, (error) => errors.push(error?.code));
    ask(); // The request waits for the first slot map.
    open.failAll('cut off');
    expect(errors).toEqual(['outcome_unknown']);
    registry.topology = TOPOLOGY;
    ask();
    open.failAll('cut off');
    open.failAll('cut off');
    expect(errors).toEqual(['outcome_unknown', 'outcome_unknown']);
    expect(asked.map(({ cancelled }) => cancelled)).toEqual([true]);
    expect(gateway.load).toEqual({ requests: 0, bytes: 0 });
  });
});
