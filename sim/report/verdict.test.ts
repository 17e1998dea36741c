import { describe, expect, it } from 'vitest';
import type { DrillBounds } from '../plan/bounds.ts';
import type { RunRecord } from '../run/record.ts';
import { reportOf } from './report.ts';
import { FAILOVER_ROWS, failover, faultSeen, HEALTHY } from './testing/failover.ts';
import { logOf, PLAN } from './testing/records.ts';

const judge = (bounds: DrillBounds, change: Partial<RunRecord> = {}) =>
  reportOf(failover(change), { hypothesis: 'It holds.', bounds, again: 'drill run zone-loss' });
const failing = (bounds: DrillBounds, change: Partial<RunRecord> = {}) => {
  const { checks, verdict } = judge(bounds, change);
  const failed = checks.filter(({ pass }) => !pass);
  expect(verdict).toBe(failed.length === 0 ? 'pass' : 'fail');
  return failed.map(({ check, measured }) => `${check}: ${measured}`);
};

describe('the verdict', () => {
  it('passes when every bound holds, and shows what was measured', () => {
    const bounds: DrillBounds = {
      availability: 0.95,
      answeredWithin2s: 1,
      rtoMs: 450,
      longestGapMs: 450,
      p99Ms: 370,
      failBackMs: 500,
      failed: 0,
    };
    const { checks, verdict } = judge(bounds);
    expect(checks.filter(({ pass }) => !pass)).toEqual([]);
    expect(verdict).toBe('pass');
    expect(checks[0]).toEqual({
      check: 'availability',
      bound: 'at least 95 %',
      measured: '95 %',
      pass: true,
    });
  });

  it.each<[string, DrillBounds, string]>([
    ['availability', { availability: 0.951 }, 'availability: 95 %'],
    ['recovery time', { rtoMs: 449 }, 'recovery time: 450 ms'],
    ['gap', { longestGapMs: 449 }, 'longest gap: 450 ms'],
    ['latency', { p99Ms: 369 }, 'p99 latency: 370 ms'],
    ['fail-back', { failBackMs: 499 }, 'leaders home after the end of faults: 500 ms'],
  ])('fails alone for a bound of %s that is broken', (_, bounds, row) => {
    expect(failing(bounds)).toEqual([row]);
  });

  it('fails for requests that were not served, within 2 s or at all', () => {
    const requests = logOf([...FAILOVER_ROWS, { due: 3_000, done: null }]);
    expect(failing({ answeredWithin2s: 1, failed: 0 }, { requests })).toEqual([
      'answered within 2 s: 99.7506 %',
      'requests not served: 1',
    ]);
  });

  it('fails if leaders never fail back, but not if they never moved', () => {
    const { leaders } = failover();
    expect(failing({ failBackMs: 500 }, { leaders: leaders.slice(0, 4) })).toHaveLength(1);
    expect(failing({ failBackMs: 500 }, { leaders: leaders.slice(0, 2) })).toEqual([]);
    expect(failing({ failBackMs: 500 }, { faults: [faultSeen({ endedMs: null })] })).toEqual([
      'leaders home after the end of faults: the fault lasted to the end',
    ]);
  });

  it('fails if a fault had no effect or was never begun', () => {
    expect(failing({}, { faults: [faultSeen({ bit: false })] })).toEqual([
      'faults that took effect: 0; not: hz1 goes',
    ]);
    expect(failing({}, { faults: [] })).toEqual(['faults that took effect: 0']);
    const many = new Array(9).fill(faultSeen({ bit: false }));
    expect(failing({}, { faults: many })[0]).toMatch(/^[^;]*0; not: (hz1 goes; ){4}5 more$/);
  });

  it('requires of a random plan only that one fault took effect', () => {
    const what = { kind: 'crash', at: { server: 1 } } as const;
    const drawn = (bits: readonly boolean[]) => {
      const faults = bits.map((bit) => faultSeen({ bit }));
      const planned = bits.map(() => ({ atMs: 0, forMs: null, what }));
      return failing({}, { faults, plan: { ...PLAN, drill: 'swarm', faults: planned } });
    };
    expect(drawn([true, false])).toEqual([]);
    expect(drawn([false, false])).toHaveLength(1);
  });

  it('fails for what a checker found, and for a check that was never made', () => {
    const findings = [
      { check: 'books equal', text: 'unit 1 differs' },
      { check: 'books equal', text: 'unit 2 differs' },
    ];
    const checksMade = { 'books equal': 2, histories: 0, seals: 1 };
    expect(failing({}, { findings, checksMade })).toEqual([
      'books equal: 2 found: unit 1 differs',
      'histories: never checked',
    ]);
    expect(failing({}, { findings: [{ check: 'new', text: 'x' }] })).toEqual(['new: 1 found: x']);
  });

  it('fails if an acknowledged transfer is lost, or none was acknowledged', () => {
    const lost = { acknowledged: 400, found: 399, lost: ['0x1'] };
    expect(failing({}, { acknowledged: lost })).toEqual(['acknowledged transfers lost: 1']);
    const none = { acknowledged: 0, found: 0, lost: [] };
    expect(failing({}, { acknowledged: none })).toEqual([
      'acknowledged transfers lost: nothing was acknowledged',
    ]);
  });

  it('fails if a ledger does not balance, or none was looked at', () => {
    const money = failover().money.map((row) => ({ ...row, creditsPending: 19n }));
    const name = 'ledgers with debits = credits, posted and pending';
    expect(failing({}, { money })).toEqual([`${name}: 0; not unit 1 ledger 978`]);
    expect(failing({}, { money: [] })).toEqual([`${name}: not checked`]);
  });

  it('fails if the load was not what was planned', () => {
    const plan = { ...failover().plan, load: { ...PLAN.load, perSecond: 1_000 } };
    expect(failing({}, { plan })).toEqual(['load offered: 100 a second']);
    expect(failing({}, { plan: { ...plan, load: { ...plan.load, shape: 'bank day' } } })).toEqual(
      [],
    );
  });
});

describe('a drill that must stop', () => {
  const stopped = HEALTHY.map((row) =>
    row.due >= 1_000 && row.due < 2_500 ? { ...row, done: 2_600 } : row,
  );
  const stops = { stops: 'all units' } as const;

  it('passes if nothing is booked while all is down, and all units book afterwards', () => {
    expect(failing(stops, { requests: logOf(stopped) })).toEqual([]);
  });

  it('fails for one that is booked, but not for a read or a refusal', () => {
    const one = (row: object) => ({
      requests: logOf([...stopped, { due: 1_500, done: 1_510, ...row }]),
    });
    expect(failing(stops, one({}))).toEqual(['nothing booked while all is stopped: 1']);
    expect(failing(stops, one({ transfers: 0 }))).toEqual([]);
    expect(failing(stops, one({ outcome: 2 }))).toEqual([]);
  });

  it('fails if a unit does not book again', () => {
    const half = stopped.map((row) =>
      row.unit === 2 && row.due >= 1_000 ? { ...row, done: null } : row,
    );
    expect(failing(stops, { requests: logOf(half) })).toEqual([
      'units that book again afterwards: 1',
    ]);
  });
});

describe('a permanent fault of followers that stops all commits', () => {
  /** No leader changes, and writes from 1 s on are answered only when the run lifts the fault. */
  const stalled: Partial<RunRecord> = {
    plan: {
      ...PLAN,
      faults: [{ atMs: 1_000, forMs: null, what: { kind: 'full disk', at: { zone: 'hz1' } } }],
    },
    faults: [faultSeen({ unitsHit: [], endedMs: 4_000 })],
    candidacies: [],
    leaders: failover().leaders.slice(0, 2),
    requests: logOf(HEALTHY.map((row) => (row.due < 1_000 ? row : { ...row, done: 4_100 }))),
  };

  it('has no recovery time', () => {
    const { marks, metrics } = judge({}, stalled);
    expect([marks.run.T4.atMs, metrics.rtoMs]).toEqual([4_100, null]);
  });

  it('fails a plan whose bounds say nothing of availability', () => {
    expect(failing({ leadersMoved: 50 }, stalled)).toEqual([
      'service under the permanent faults: not before the run ended the faults',
    ]);
  });
});
