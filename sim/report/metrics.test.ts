import { describe, expect, it } from 'vitest';
import { Outcome } from '../load/request-log.ts';
import type { FaultRecord } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';
import { analyze, metricsOf } from './metrics.ts';
import { PLAN, recordOf, steady, type TestRequest } from './testing/records.ts';

const measure = (rows: readonly TestRequest[], change: Partial<RunRecord> = {}) =>
  metricsOf(analyze(recordOf(rows, change)));

function fault(atMs: number, endedMs: number | null, unitsHit: number[]): FaultRecord {
  return { atMs, endedMs, unitsHit, text: 'hz1 goes', bit: true };
}

// Both units are asked every 20 ms for 4 s: 200 requests each. Unit 1 stands still from 1,000 to
// 1,450 ms.
const HEALTHY = [...steady(1, 0, 4_000, 20, 5), ...steady(2, 0, 4_000, 20, 5)];
const STOPPED = HEALTHY.map((row) =>
  row.unit === 1 && row.due >= 1_000 && row.due < 1_450 ? { ...row, done: 1_450, retries: 1 } : row,
);
const LOSS = {
  faults: [fault(1_000, null, [1])],
  leaders: [
    { atMs: 0, unit: 1, server: 1, term: 1 },
    { atMs: 0, unit: 2, server: 2, term: 1 },
    { atMs: 1_400, unit: 1, server: 2, term: 2 },
  ],
};

describe('rates', () => {
  it('counts what was offered, and the transfers that were booked while the load lasted', () => {
    const rows: TestRequest[] = [
      { due: 0, done: 10, transfers: 3 },
      { due: 10, done: 20, transfers: 0 },
      { due: 20, done: 30, outcome: Outcome.refused },
      { due: 30, done: 4_100 },
    ];
    const { offeredPerSecond, transfersPerSecond, requests } = measure(rows);
    expect(offeredPerSecond).toBe(1);
    // One of three requests in 4 s is late, one refused, and one a read.
    expect(transfersPerSecond).toBe(0.8);
    expect(requests).toEqual({
      offered: 4,
      booked: 3,
      refused: 1,
      failed: 0,
      open: 0,
      sentAgain: 0,
    });
  });
});

describe('availability', () => {
  it('is the share of (unit, 100 ms) pairs with a success', () => {
    expect(measure(HEALTHY)).toMatchObject({ availability: 1, pairs: { counted: 80, failed: 0 } });
    // Unit 1 has failed in the four windows from 1,000 to 1,400, and was back in the fifth.
    expect(measure(STOPPED)).toMatchObject({
      availability: 0.95,
      pairs: { counted: 80, failed: 4 },
    });
  });

  it('does not count a pair in which no request was scheduled or waiting', () => {
    const rows = [
      { due: 0, done: 5 },
      { due: 2_000, done: 2_350 },
    ];
    // Unit 1 counts in the windows 0, 20, 21, 22 and 23, the last with the answer. Unit 2 never
    // counts.
    expect(measure(rows).pairs).toEqual({ counted: 5, failed: 3 });
  });

  it('does not fail a window for a request just before its end that was answered at once', () => {
    expect(measure([{ due: 98, done: 103 }]).pairs).toEqual({ counted: 2, failed: 0 });
    expect(measure([{ due: 98, done: 199 }]).pairs).toEqual({ counted: 2, failed: 1 });
  });

  it('counts a request without an answer as waiting to the end, and a failed one until its client gave up', () => {
    expect(measure([{ due: 3_500, done: null }]).pairs).toEqual({ counted: 5, failed: 5 });
    const gaveUp = { due: 3_500, done: 3_650, outcome: Outcome.failed };
    expect(measure([gaveUp]).pairs).toEqual({ counted: 2, failed: 2 });
  });
});

describe('answered within 2 s', () => {
  it('takes all that was offered, retries included, and what failed or stayed open as not answered', () => {
    const rows: TestRequest[] = [
      { due: 0, done: 2_000, retries: 2 },
      { due: 0, done: 2_001 },
      { due: 0, done: null },
      { due: 0, done: 100, outcome: Outcome.failed },
      { due: 0, done: 100, outcome: Outcome.refused },
    ];
    expect(measure(rows).answeredWithin2s).toBe(0.4);
  });
});

describe('latency', () => {
  it('uses nearest ranks, and counts from the scheduled time', () => {
    const rows = Array.from({ length: 1_000 }, (_, i) => ({ due: i, done: i + (i + 1) / 4 }));
    expect(measure(rows).latencyMs).toEqual({ p50: 125, p99: 247.5, p999: 249.8 });
  });

  it('counts unserved requests as the slowest', () => {
    const rows = Array.from({ length: 100 }, (_, i) => ({ due: i, done: i < 2 ? null : i + 7 }));
    expect(measure(rows).latencyMs).toEqual({ p50: 7, p99: null, p999: null });
  });
});

describe('gaps and recovery', () => {
  it("finds each unit's longest time between successes with requests waiting", () => {
    const { units, longestGapMs, rtoMs } = measure(STOPPED, LOSS);
    // The last success before was at 985, and from then on nobody waited until 1,000.
    expect(units).toEqual([
      { unit: 1, hit: true, longestGapMs: 450, rtoMs: 450 },
      { unit: 2, hit: false, longestGapMs: 5, rtoMs: 0 },
    ]);
    expect([longestGapMs, rtoMs]).toEqual([450, 450]);
  });

  it('does not take idle time for a gap', () => {
    expect(
      measure([
        { due: 0, done: 5 },
        { due: 3_000, done: 3_007 },
      ]).longestGapMs,
    ).toBe(7);
  });

  it('does not end a gap when a client gives up', () => {
    const rows: TestRequest[] = [
      { due: 100, done: 300, outcome: Outcome.failed },
      { due: 500, done: 510 },
    ];
    expect(measure(rows).longestGapMs).toBe(410);
  });

  it('counts recovery from the fault, although answers in flight still arrive', () => {
    const rows = [...STOPPED, { unit: 1, due: 999, done: 1_008 }];
    expect(measure(rows, LOSS)).toMatchObject({ rtoMs: 450, longestGapMs: 442 });
  });

  it('reports a short interruption too if a leader change ended it', () => {
    const quick = HEALTHY.map((row) =>
      row.unit === 1 && row.due === 1_000 ? { ...row, done: 1_040 } : row,
    ).filter(({ unit, due }) => unit !== 1 || due <= 1_000 || due >= 1_040);
    const change = { atMs: 1_030, unit: 1, server: 2, term: 2 };
    expect(measure(quick, { faults: LOSS.faults }).rtoMs).toBe(0);
    expect(
      measure(quick, { faults: LOSS.faults, leaders: [...LOSS.leaders.slice(0, 2), change] }).rtoMs,
    ).toBe(40);
  });

  it('does not count a unit as recovered if it fails again within a second', () => {
    const again = STOPPED.map((row) =>
      row.unit === 1 && row.due >= 2_000 && row.due < 2_200 ? { ...row, done: 2_200 } : row,
    );
    expect(measure(again, LOSS).rtoMs).toBe(1_200);
  });

  it('attributes requests that wait when the next fault starts to that fault', () => {
    const flapping = HEALTHY.map((row) => {
      const stopped = [1_000, 2_000].find((at) => row.due >= at - 10 && row.due < at + 200);
      return row.unit === 1 && stopped !== undefined ? { ...row, done: stopped + 200 } : row;
    });
    const requests = [...flapping, { unit: 1, due: 1_990, done: 2_200 }];
    const faults = [fault(1_000, 1_200, [1]), fault(2_000, 2_200, [1])];
    expect(measure(requests, { faults }).rtoMs).toBe(200);
  });

  it('says null when a unit does not come back', () => {
    const dead = HEALTHY.map((row) =>
      row.unit === 1 && row.due >= 1_000 ? { ...row, done: null } : row,
    );
    const { rtoMs, longestGapMs } = measure(dead, LOSS);
    // The gap lasts until the end of the run, which is at 6,000.
    expect([rtoMs, longestGapMs]).toEqual([null, 5_000]);
  });

  it('counts a unit without a leader as down even without requests', () => {
    const rows = [
      { due: 500, done: 505 },
      { due: 2_500, done: 2_505 },
    ];
    expect(measure(rows, LOSS)).toMatchObject({ rtoMs: 400, longestGapMs: 400 });
  });

  it.each([{ retries: 1, again: 2_400 }, { sent: 2_400 }])(
    'does not blame the unit for a client that was leaving a silent server: %o',
    (detour) => {
      const late = { due: 1_200, done: 2_405, ...detour };
      expect(measure([late, { unit: 2, due: 1_500, done: 1_505 }], LOSS).rtoMs).toBe(400);
      // Here nothing shows that any server answered meanwhile.
      expect(measure([late], LOSS).rtoMs).toBe(1_405);
    },
  );

  it('blames the unit for the wait at a paused server only while that one leads it', () => {
    const faults = [{ ...fault(1_000, 3_000, [1]), text: 'pause at server 1' }];
    const rows = [
      { due: 2_000, done: 3_005 },
      { unit: 2, due: 2_100, done: 2_105 },
    ];
    expect(measure(rows, { ...LOSS, faults }).rtoMs).toBe(400);
    expect(measure(rows, { faults }).rtoMs).toBe(1_005);
  });

  it('does not join single slow requests to one outage', () => {
    expect(measure(steady(1, 1_500, 4_000, 400, 150), LOSS).rtoMs).toBe(400);
  });

  it('lets no read hide that nothing is booked', () => {
    const reads = steady(1, 0, 4_000, 20, 5).map((row) => ({ ...row, transfers: 0 }));
    expect(measure([...STOPPED, ...reads]).longestGapMs).toBe(450);
  });

  it('counts the recovery of a unit whose leader lost its followers', () => {
    const leaders = LOSS.leaders.toSpliced(2, 0, { atMs: 1_200, unit: 1, server: 0, term: 1 });
    expect(measure(STOPPED, { leaders, faults: [fault(1_000, null, [])] }).rtoMs).toBe(450);
  });

  it('attributes nothing to a fault that hit no leader', () => {
    expect(measure(STOPPED, { faults: [fault(1_000, null, [])] }).rtoMs).toBe(0);
  });
});

it('reports how many acknowledged transfers were lost', () => {
  const acknowledged = { acknowledged: 400, found: 398, lost: ['0x1', '0x2'] };
  expect(measure(HEALTHY, { acknowledged })).toMatchObject({
    acknowledged: 400,
    acknowledgedLost: 2,
  });
});

it('measures nothing of a run without a request', () => {
  expect(measure([])).toMatchObject({
    offeredPerSecond: 0,
    availability: 0,
    answeredWithin2s: 0,
    latencyMs: { p50: null, p99: null, p999: null },
  });
  expect(measure([], { plan: { ...PLAN, units: 64 } }).units).toHaveLength(64);
});
