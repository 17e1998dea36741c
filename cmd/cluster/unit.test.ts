import { describe, expect, it } from 'vitest';
import type { OpenCrossing, Topology, TopologyUnit } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { chosenUnits, crossingJson, crossingQueryOf, crossingTable } from './unit-crossings.ts';
import { unitRows, unitTable } from './unit-list.ts';

const SERVERS = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
  id: i + 1,
  zone,
  address: '',
  peerAddress: '',
}));

/** Makes a server's answer about its units. */
function server(serverId: number, units: readonly Partial<TopologyUnit>[]): Topology {
  const known = {
    voters: [1, 2, 3],
    standbys: [],
    learners: [],
    term: 4,
    unansweredRequests: 0,
    hasCopy: true,
  };
  const idle = { transfersLed: 0, openCrossings: 0, oldestCrossingAgeMs: 0 };
  const all = units.map((unit, i) => ({ id: i + 1, ...known, ...idle, ...unit }));
  return { serverId, servers: SERVERS, keepers: [], units: all } as unknown as Topology;
}

const at = (leaderServerId: number, commitIndex: number, appliedIndex = commitIndex) => ({
  leaderServerId,
  commitIndex,
  appliedIndex,
});

describe('the table of units', () => {
  it('has a row a unit: its leader, how far the others are behind, its load and its crossings', () => {
    const before = [server(1, [{ ...at(1, 90), transfersLed: 100 }, at(2, 50)])];
    const first = { ...at(1, 120), transfersLed: 24_100, unansweredRequests: 7 };
    const now = [
      server(1, [{ ...first, openCrossings: 37, oldestCrossingAgeMs: 84 }, at(2, 60)]),
      server(2, [
        { ...at(1, 119, 117), unansweredRequests: 3 },
        { ...at(2, 61), openCrossings: 1 },
      ]),
      server(3, [{ ...at(1, 100), openCrossings: 90 }, at(2, 60)]),
    ];
    expect(`\n${unitTable(unitRows(before, now, 2_000))}\n`).toBe(`
unit  leader  replica:behind  transfers/s  waiting  crossings  oldest
1     1 hz1   2:3 3:20        12000        10       37         0.1 s
2     2 hz2   1:1 3:1         ?            0        1          0.0 s
`);
  });

  it('says what is known while a zone is down: the latest term counts, and the most advanced replica', () => {
    const late = { ...at(1, 100), term: 4 };
    const stuck = { openCrossings: 5, oldestCrossingAgeMs: 200_000, unansweredRequests: 512 };
    const now = [
      server(2, [late, { ...at(0, 70), ...stuck }]),
      server(3, [{ ...at(3, 130), term: 5 }, at(0, 60)]),
    ];
    expect(`\n${unitTable(unitRows(now, now, 1_000))}\n`).toBe(`
unit  leader  replica:behind  transfers/s  waiting  crossings  oldest
1     3 sh1   1:? 2:30        0            0        0
2     none    1:? 2:0 3:10    ?            512      5          3 min
`);
  });

  it('shows no rate for a leader that restarted meanwhile', () => {
    const of = (transfersLed: number) => [server(1, [{ ...at(1, 9), transfersLed }])];
    expect(unitRows(of(500), of(20), 1_000)[0]!.transfersPerSecond).toBe(null);
  });
});

describe('open crossings', () => {
  const crossing: OpenCrossing = {
    id: 77n,
    debitAccountId: 1n,
    creditAccountId: 2n ** 64n,
    amount: 125_000n,
    ledger: 978,
    homeUnitId: 1,
    farUnitId: 3,
    step: 'reserved',
    ageNs: 12_400_000_000n,
  };

  it("are printed with their age, their step, and the amount in the ledger's format", () => {
    const decided = { ...crossing, id: 78n, farUnitId: 2, ledger: 5, step: 'decided' } as const;
    const ledgers = [{ number: 978, currency: 'EUR', scale: 2 }];
    expect(`\n${crossingTable(ledgers, [crossing, { ...decided, ageNs: 3_000_000n }])}\n`).toBe(`
age     from  to  step              amount        transfer  debit account  credit account
12.4 s  1     3   waits for unit 3  1,250.00 EUR  77        1              0x10000000000000000
0.0 s   1     2   to be completed   125000        78        1              0x10000000000000000
`);
    expect(crossingTable(ledgers, [])).toBe('no such crossing is open');
  });

  it('do not show what is hidden as 0', () => {
    const hidden = {
      ...crossing,
      amount: 0n,
      debitAccountId: 0n,
      creditAccountId: 0n,
      hidden: true,
    } as const;
    expect(crossingTable([], [hidden])).toMatch(/hidden +77 +hidden +hidden$/);
    expect(JSON.parse(crossingJson(hidden))).toMatchObject({
      amount: null,
      debitAccountId: null,
      hidden: true,
    });
  });

  it('are asked for by age, number and unit', () => {
    expect(crossingQueryOf({ olderThan: '5s', limit: '20' })).toEqual({
      minAgeMs: 5_000,
      limit: 20,
    });
    const units = [{ id: 1 }, { id: 2 }] as TopologyUnit[];
    expect(chosenUnits({}, { units })).toEqual([1, 2]);
    expect(chosenUnits({ unit: '2' }, { units })).toEqual([2]);
    expect(() => chosenUnits({ unit: '3' }, { units })).toThrow(
      '--unit takes a whole number from 1 to 2',
    );
  });

  it.each([
    [{ limit: '0' }, '--limit takes a whole number from 1 to 1000'],
    [{ limit: '1001' }, '--limit takes a whole number from 1 to 1000'],
    [{ limit: '1', olderThan: 'yesterday' }, '--older-than takes a time such as 500ms'],
    [{ limit: '1', olderThan: '2000h' }, '--older-than takes at most 1000h'],
  ])('are not asked for with %o: a misuse', (flags, message) => {
    expect(() => crossingQueryOf(flags)).toThrow(MisuseError);
    expect(() => crossingQueryOf(flags)).toThrow(message);
  });
});
