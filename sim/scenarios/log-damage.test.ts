import { expect, it } from 'vitest';
import { converged } from '../check/settle.ts';
import { damagePage, pagesOf } from '../plan/apply/log-damage.ts';
import { SMALL_PLANS } from '../plan/draw.ts';
import type { RunPlan, TimedFault } from '../plan/plan.ts';
import { runPlan } from '../run/run-plan.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { Random } from '../world/random.ts';
import { World } from '../world/world.ts';

const FIRST_SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const SEEDS = process.env.EVENKEEL_EXHAUSTIVE === undefined ? 30 : 150;

/** One server's log is damaged while it runs or while it is down, and it may crash again soon. */
function planOf(seed: number): RunPlan {
  const random = new Random(seed, 'log damage');
  const at = { server: 1 + random.below(3) };
  const books = random.pick(['lost', 'kept'] as const);
  const [atMs, forMs] = [400 + random.below(400), random.pick([5, 50, 400])];
  const crash = { kind: 'crash', at, books } as const;
  const faults: TimedFault[] = [
    { atMs, forMs, what: random.chance(0.8) ? crash : { kind: 'stop', at } },
    { atMs: atMs + random.pick([-300, -5, 1, 4]), forMs: 0, what: { kind: 'corrupt log', at } },
  ];
  if (random.chance(0.4))
    faults.push({ atMs: atMs + forMs + 1 + random.below(60), forMs: 20, what: crash });
  const plan = SMALL_PLANS.contended(seed);
  const load = { ...plan.load, perSecond: 100, twoPhase: 0 };
  return { ...plan, topology: '1-1-1', durationMs: 1_400, load, faults };
}

it.each(Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i))(
  'a damaged page of one log changes no answer, and needs no operator (seed %i)',
  (seed) => {
    const { findings, servers } = runPlan(planOf(seed));
    expect(findings).toEqual([]);
    expect(servers.map(({ id }) => id)).toEqual([1, 2, 3]);
  },
);

it.each([1, 2, 3])(
  'server %i fetches its last flush again, whenever that is lost after a power cut',
  (id) => {
    const world = new World({ seed: id, units: 2 });
    const load = new ScenarioLoad(world, id, 30);
    const random = new Random(id, 'last flush');
    const run = (until: () => boolean) => {
      world.scheduler.run(world.scheduler.nowUs + 30_000_000, until);
      expect(until()).toBe(true);
    };
    world.start();
    run(() => load.isReady);
    load.start(20);
    const host = world.host(id);
    for (let round = 0; round < 16; round += 1) {
      const answered = load.answered;
      run(() => load.answered > answered + 10);
      // Right after a commit of the books, these may have entries of the last flush.
      const index = host.books.get(1)!.index();
      if (round % 2 === 0) run(() => host.books.get(1)!.index() > index);
      world.kill(id, 'kept');
      const newest = host.disk.list().findLast((name) => name.endsWith('.seg'))!;
      damagePage(host.disk, pagesOf(host.disk, newest).at(-1)!, 'zeroed', random);
      world.restart(id);
    }
    load.stop();
    run(() => load.isIdle && converged(world));
    expect(load.wrong).toEqual([]);
  },
);
