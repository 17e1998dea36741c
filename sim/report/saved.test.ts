import { describe, expect, it } from 'vitest';
import { runPage } from './page/page.ts';
import { reportOf } from './report.ts';
import { loadRun, SavedRunError, saveRun } from './saved.ts';
import { failover, faultSeen } from './testing/failover.ts';
import { logOf } from './testing/records.ts';

const judged = { hypothesis: 'It holds.', bounds: { rtoMs: 800 }, again: 'drill run zone-loss' };
const saved = () => saveRun(failover(), judged);

describe('a saved run', () => {
  it('gives the same record, and so the same page', () => {
    const back = loadRun(saved());
    expect(back).toEqual({ record: failover(), criteria: judged });
    const page = runPage(reportOf(back.record, back.criteria));
    expect(page).toBe(runPage(reportOf(failover(), judged)));
  });

  it('keeps what was never answered, large sums and a run without requests', () => {
    const record = failover({
      requests: logOf([{ due: 0, done: null }]),
      money: [{ ...failover().money[0]!, debitsPosted: 2n ** 100n }],
    });
    expect(loadRun(saveRun(record, judged)).record).toEqual(record);
    const empty = failover({ requests: logOf([]) });
    expect(loadRun(saveRun(empty, judged)).record).toEqual(empty);
  });

  it('of an older release has faults that end with the load, and errors at the final answer', () => {
    const older = JSON.parse(saveRun(failover({ faults: [faultSeen({ endedMs: null })] }), judged));
    delete older.record.requests.sentAgainMs;
    const { faults, requests } = loadRun(JSON.stringify(older)).record;
    expect(faults[0]!.endedMs).toBe(4_000);
    const row = requests.dueMs.indexOf(1_020);
    expect([requests.sentAgainMs[row], requests.sentAgainMs[0]]).toEqual([1_450, Number.NaN]);
  });

  it('packs its columns: a few bytes a request', () => {
    expect(saved().length / 400).toBeLessThan(30);
  });

  const broken = (change: (saved: never) => void) => {
    const value = JSON.parse(saved()) as never;
    change(value);
    return JSON.stringify(value);
  };
  type Saved = { format: string; bounds: object; record: Record<string, never> };

  it.each<[string, string, RegExp]>([
    ['no JSON', 'drill', /not a saved run: .*JSON/],
    ['another format', broken((s: Saved) => (s.format = 'evenkeel run 2')), /format/],
    ['a record without leaders', broken((s: Saved) => delete s.record.leaders), /record\.leaders/],
    [
      'a plan that is none',
      broken((s: Saved) => (s.record.plan = {} as never)),
      /the plan is not valid/,
    ],
    ['a bound that nobody knows', broken((s: Saved) => (s.bounds = { rto: 1 })), /bounds.*"rto"/],
    [
      'fewer rows than it says',
      broken((s: { record: { requests: { count: number } } }) => (s.record.requests.count += 1)),
      /requests\.dueMs has 3200 bytes instead of 3208/,
    ],
    [
      'more rows than it says',
      broken((s: { record: { requests: { count: number } } }) => (s.record.requests.count = 3)),
      /requests\.dueMs cannot be unpacked to 3 rows/,
    ],
    [
      'a unit that its plan does not have',
      saveRun(failover({ requests: logOf([{ due: 0, done: 1, unit: 3 }]) }), judged),
      /request 0 names unit 3, outside 1 to 2/,
    ],
    [
      'an outcome that is none',
      saveRun(failover({ requests: logOf([{ due: 0, done: 1, outcome: 5 }]) }), judged),
      /request 0 has the unknown outcome 5/,
    ],
  ])('is refused if it is %s', (_, text, message) => {
    expect(() => loadRun(text)).toThrow(SavedRunError);
    expect(() => loadRun(text)).toThrow(message);
  });
});
