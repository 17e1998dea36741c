import { describe, expect, it } from 'vitest';
import { whyNotLive } from '../../live/drill/supported.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { zoneLoss } from '../../sim/drills/zone-loss.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import { FAULT_KINDS } from '../../sim/plan/faults.ts';
import { drillPlan } from './plan-flags.ts';

describe('what can run live', () => {
  it.each(DRILLS)('$name: its notLive field agrees with its faults', (drill) => {
    expect(whyNotLive(drillPlan(drill, { seed: '1' })).length > 0).toBe(drill.notLive !== null);
  });

  it('names every fault that cannot, and no other', () => {
    const plan = drillPlan(zoneLoss, { seed: '1' });
    const refused = FAULT_KINDS.filter((kind) => {
      const what = { kind, at: { server: 1 } } as unknown as Fault;
      return whyNotLive({ ...plan, faults: [{ atMs: 0, forMs: null, what }] }).length > 0;
    });
    expect(FAULT_KINDS.filter((kind) => !refused.includes(kind)).sort()).toEqual(
      [
        'bandwidth',
        'clog',
        'crash',
        'cut',
        'delay',
        'drain',
        'loss',
        'pause',
        'promote',
        'stop',
      ].sort(),
    );
  });

  it('refuses a whole plan for one fault, a day, and a load of another shape', () => {
    const plan = drillPlan(zoneLoss, { seed: '1' });
    const lying = { atMs: 1, forMs: 1, what: { kind: 'lying disk', at: { server: 1 } } } as const;
    expect(whyNotLive({ ...plan, faults: [...plan.faults, lying] })).toEqual([
      expect.stringMatching(/^faults\[3\] \(lying disk\): /),
    ]);
    expect(whyNotLive({ ...plan, durationMs: 86_400_000 })).toEqual([
      expect.stringContaining('1440 minutes'),
    ]);
    const load = { ...plan.load, shape: 'bank day' } as const;
    expect(whyNotLive({ ...plan, load })).toEqual([expect.stringContaining("'bank day'")]);
  });
});
