import { rolesOf } from '../drills/roles.ts';
import type { LoadPlan, RunPlan } from '../plan/plan.ts';

const TEST_LOAD: LoadPlan = {
  perSecond: 400,
  accounts: 40,
  popularity: 'uniform',
  crossings: 0.3,
  twoPhase: 0,
  chains: 0,
  reads: 0,
  repeats: 0,
  shape: 'steady',
};

/**
 * Returns a short plan without faults: ordinary transfers on 2 units in 3 zones. `load` overrides
 * parts of its load.
 */
export function testPlan(load: Partial<LoadPlan> = {}, durationMs = 500): RunPlan {
  return {
    drill: 'test',
    seed: 1,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 2,
    durationMs,
    load: { ...TEST_LOAD, ...load },
    faults: [],
  };
}

export const USUAL_ROLES = rolesOf({ topology: '1-1-1', weights: '1:1:0', units: 4 });
