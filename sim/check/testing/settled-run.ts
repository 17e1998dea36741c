import type { LedgerUnit } from '../../../server/core/unit/unit.ts';
import { startLoad } from '../../load/load.ts';
import { TrialBalances } from '../../load/trial-balances.ts';
import type { RunPlan } from '../../plan/plan.ts';
import { ledgerOptions } from '../../run/settings.ts';
import { World } from '../../world/world.ts';
import type { CheckedRun } from '../checker.ts';
import { SafetyWatch } from '../watch.ts';

/**
 * Simulates a plan's load, without its faults, and returns the run before it has settled. `during`
 * is called when the load starts.
 */
export function loadedRun(plan: RunPlan, during: (world: World) => void = () => {}): CheckedRun {
  const watch = new SafetyWatch();
  const world = new World({ seed: plan.seed, units: plan.units, watch, ...ledgerOptions(plan) });
  world.start();
  const load = startLoad(world, plan);
  const balances = new TrialBalances(world, 100);
  during(world);
  world.scheduler.run(load.startUs + plan.durationMs * 1_000);
  load.stop();
  balances.stop();
  const timing = watch.times.timing(plan, load.startUs);
  return {
    world,
    load,
    watch,
    timing,
    balances,
    isFaultFree: plan.faults.length === 0,
    leaderChanges: [],
  };
}

/**
 * Returns a view of the run in which one replica's books or state machine is replaced as in
 * `change`. The run itself is unchanged.
 */
export function withReplica(
  run: CheckedRun,
  server: number,
  unit: number,
  change: Partial<Record<'books' | 'machine', object>>,
): CheckedRun {
  const hosts = run.world.hosts.map(({ id, server: process }) => ({
    id,
    server: {
      units: process!.units.map((replica) =>
        id === server && replica.unit === unit ? changed(replica, change) : replica,
      ),
    },
  }));
  const { topology } = run.world;
  return { ...run, world: { topology, hosts } as unknown as World };
}

function changed(
  replica: LedgerUnit,
  change: Partial<Record<keyof LedgerUnit, object>>,
): LedgerUnit {
  return withMembers(replica, change) as LedgerUnit;
}

/** Returns a proxy of `object` in which the given members are replaced. */
export function withMembers<T extends object>(
  object: T,
  members: Partial<Record<keyof T, unknown>>,
): T {
  return new Proxy(object, {
    get(target, name) {
      if (typeof name === 'string' && name in members) return members[name as keyof T];
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
