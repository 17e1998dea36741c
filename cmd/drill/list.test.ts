import { describe, expect, it } from 'vitest';
import { DRILLS } from '../../sim/drills/index.ts';
import { boundsText } from '../../sim/report/bounds-text.ts';
import { USUAL_ROLES } from '../../sim/testing/plan.ts';
import { drillOf, drillPlan } from './plan-flags.ts';

describe('the drills', () => {
  it('have unique names that need no shell quoting', () => {
    const names = DRILLS.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    for (const name of names) expect(name).toMatch(/^[a-z0-9-]+$/);
  });

  it.each(DRILLS)('$name keeps its faults within the run, whatever its length', (drill) => {
    for (const durationMs of [drill.durationMs, 6_000, 10_000, 20_011]) {
      const faults = drill.faults(durationMs, USUAL_ROLES);
      // In these drills the lack of cores is the fault.
      expect(faults.length > 0 || drill.cores !== undefined).toBe(true);
      for (const { atMs, forMs } of faults) {
        expect(Number.isInteger(atMs) && Number.isInteger(forMs ?? 0)).toBe(true);
        expect(atMs).toBeGreaterThanOrEqual(0);
        expect(atMs + (forMs ?? 0)).toBeLessThanOrEqual(durationMs);
      }
    }
  });

  it('slow-dns keeps its outage at 600 ms in a long run, because its bound is fixed', () => {
    const faults = drillOf('slow-dns').faults(3_600_000, USUAL_ROLES);
    expect(faults.at(-1)).toMatchObject({ forMs: 600, what: { kind: 'crash' } });
  });

  it.each(DRILLS)('$name has a bound that can fail', (drill) => {
    const { bounds = {}, hypothesis } = drillPlan(drill, {});
    expect(bounds).toEqual(
      drill.zone === 'sh1' ? { ...drill.bounds, rtoMs: undefined } : drill.bounds,
    );
    expect(hypothesis).toMatch(/\.$/);
    expect(boundsText(bounds).length).toBeGreaterThan(1);
  });
});
