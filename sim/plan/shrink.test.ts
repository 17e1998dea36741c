import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { RunPlan, TimedFault } from './plan.ts';
import { shrink } from './shrink.ts';

const PLAN: RunPlan = {
  drill: 'swarm',
  seed: 7,
  topology: '2-2-1',
  weights: '1:1:1',
  units: 8,
  durationMs: 20_000,
  load: {
    perSecond: 400,
    accounts: 100,
    popularity: 'zipf',
    crossings: 0.3,
    twoPhase: 0.1,
    chains: 0.1,
    reads: 0.1,
    repeats: 0.1,
    shape: 'bank day',
  },
  faults: Array.from({ length: 12 }, (_, i) => fault(i)),
};

function fault(i: number): TimedFault {
  return {
    atMs: 1_000 + i * 100,
    forMs: 300,
    what: { kind: 'slow disk', at: { server: 1 + (i % 5) }, times: 2 + i },
  };
}

function smallest(
  plan: RunPlan,
  fails: (plan: RunPlan) => boolean,
): { plan: RunPlan; tries: number } {
  const search = shrink(plan);
  let step = search.next();
  let tries = 0;
  while (step.done !== true) {
    tries += 1;
    step = search.next(fails(step.value));
  }
  return { plan: step.value, tries };
}

const has = (plan: RunPlan, i: number) =>
  plan.faults.some(({ atMs }) => atMs === PLAN.faults[i]!.atMs);

describe('shrinking a failing plan', () => {
  it('leaves only the faults that the failure needs, whichever they are', async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(fc.nat(11), { minLength: 0, maxLength: 4 }), (needed) => {
        const { plan, tries } = smallest(PLAN, (tried) => needed.every((i) => has(tried, i)));
        expect(plan.faults.map(({ atMs }) => atMs)).toEqual(
          needed.toSorted((a, b) => a - b).map((i) => PLAN.faults[i]!.atMs),
        );
        expect(tries).toBeLessThan(300);
      }),
    );
  });

  it('makes everything else as small as possible', () => {
    const { plan } = smallest(PLAN, (tried) => has(tried, 5) && tried.load.chains > 0);
    expect(plan).toMatchObject({ topology: '1-1-1', weights: '1:1:0', units: 1, seed: 7 });
    expect(plan.load).toMatchObject({ crossings: 0, twoPhase: 0, chains: 0.1, reads: 0 });
    expect(plan.load).toMatchObject({ popularity: 'uniform', shape: 'steady' });
    expect(plan.load.perSecond).toBeLessThanOrEqual(10);
    expect(plan.durationMs).toBeLessThan(2_000);
    expect(plan.faults[0]!.what).toMatchObject({ times: 2 });
    expect(plan.faults[0]!.forMs).toBeLessThan(20);
  });

  it('keeps a plan as it is when nothing smaller fails', () => {
    expect(smallest(PLAN, () => false).plan).toBe(PLAN);
  });

  it('keeps what the failure depends on', () => {
    const { plan } = smallest(PLAN, (tried) => tried.units >= 3 && tried.load.perSecond > 150);
    expect(plan.units).toBe(4);
    expect(plan.load.perSecond).toBe(200);
    expect(plan.faults).toEqual([]);
  });

  it('never lets a fault outlast its plan', () => {
    smallest(PLAN, (tried) => {
      for (const { atMs, forMs } of tried.faults) {
        expect(atMs + forMs!).toBeLessThanOrEqual(tried.durationMs);
      }
      return has(tried, 11);
    });
  });
});
