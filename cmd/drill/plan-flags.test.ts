import { describe, expect, it } from 'vitest';
import { zoneLoss } from '../../sim/drills/zone-loss.ts';
import { USUAL_ROLES } from '../../sim/testing/plan.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { commandOf, drillOf, drillPlan } from './plan-flags.ts';

describe('the plan of a drill', () => {
  it('is what its file says', () => {
    const plan = drillPlan(zoneLoss, { seed: '1' });
    expect(plan).toMatchObject({ drill: 'zone-loss', seed: 1, durationMs: 60_000, units: 4 });
    expect(plan.load).toEqual(zoneLoss.load);
    expect(plan.faults).toEqual(zoneLoss.faults(60_000, USUAL_ROLES));
  });

  it('takes what the flags say, and its faults move with the duration', () => {
    const flags = {
      seed: '7',
      rate: '500',
      duration: '9s',
      units: '1',
      topology: '2-2-1',
      weights: '1:1:1',
    };
    const plan = drillPlan(zoneLoss, flags);
    expect(plan).toMatchObject({ seed: 7, durationMs: 9_000, topology: '2-2-1', units: 1 });
    expect(plan.load).toMatchObject({ perSecond: 500, crossings: 0 });
    expect(plan.faults[0]!.atMs).toBe(3_000);
  });

  it.each([
    [{ topology: '1-0-0' }, /1-0-0 has no quorum without zone hz1/],
    [{ topology: '5' }, /no topology "5"/],
    [{ weights: '1:2:3' }, /weights/],
    [{ units: '0' }, /--units takes/],
    [{ rate: 'fast' }, /--rate takes/],
    [{ duration: '60' }, /--duration takes a time such as/],
    [{ seed: '-1' }, /--seed takes/],
  ])('refuses %o by name', (flags, message) => {
    const make = () => drillPlan(zoneLoss, { seed: '1', ...flags });
    expect(make).toThrow(MisuseError);
    expect(make).toThrow(message);
  });

  it('names the drills there are when one is asked for that is not there', () => {
    expect(() => drillOf('zoneloss')).toThrow(/no drill 'zoneloss'; there are .*zone-loss/);
    expect(() => drillOf('zoneloss')).toThrow(MisuseError);
    expect(drillOf('zone-loss')).toBe(zoneLoss);
  });
});

it('aims a drill at the zone that leads the one busy unit, and names spare units in its command', () => {
  const plan = drillPlan(drillOf('hot-account'), { seed: '1', spareUnits: '2' });
  expect(plan.faults).toMatchObject([{ what: { at: { zone: 'hz2' } } }]);
  expect(commandOf(plan)).toContain('--units 3 --spare-units 2 ');
});

it('upgrades a cluster that has spare units', () => {
  const plan = drillPlan(drillOf('rolling-upgrade'), { seed: '1', spareUnits: '2' });
  expect(plan.spareUnits).toBe(2);
});

it('refuses to grow a cluster that has no spare unit', () => {
  expect(() => drillPlan(drillOf('grow'), { seed: '1', units: '4' })).toThrow(
    'needs exactly one busy unit',
  );
});
