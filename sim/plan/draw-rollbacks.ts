import type { Random } from '../world/random.ts';
import { clusterOf } from './cluster.ts';
import { drawClockErrorMs } from './draw-boot-clock.ts';
import type { Fault } from './faults.ts';
import type { RunPlan, TimedFault } from './plan.ts';

/** Length of a run with these faults. The last of them ends within it. */
export const ROLLBACK_RUN_MS = 5_000;

/**
 * Draws a snapshot of one server's volume at any instant, which is later restored or booted as a
 * clone, perhaps with a wrong clock or slow DNS. Often one peer misses all that happens after the snapshot, and the others are away when
 * the server returns, so that nobody can refuse it in time.
 */
export function drawRollback(random: Random, plan: Pick<RunPlan, 'topology'>): TimedFault[] {
  const ids = clusterOf(plan).servers.map(({ id }) => id);
  const victim = random.pick(ids);
  const atMs = random.below(1_000);
  const afterMs = random.below(1_500);
  const backMs = atMs + afterMs + 500 + random.below(500);
  const kind = random.chance(0.75) ? 'restore' : 'clone';
  const what: Fault = { kind, at: { server: victim }, afterMs };
  const faults: TimedFault[] = [{ atMs, forMs: backMs - atMs, what }];
  if (random.chance(0.5)) {
    const jump: Fault = {
      kind: 'clock jump',
      at: { server: victim },
      ms: drawClockErrorMs(random),
    };
    faults.push({ atMs: atMs + afterMs, forMs: null, what: jump });
  }
  if (random.chance(0.25)) {
    const slow: Fault = { kind: 'slow lookup', at: { server: victim }, ms: random.below(1_000) };
    faults.push({ atMs: 0, forMs: null, what: slow });
  }
  const others = ids.filter((id) => id !== victim);
  const firstAway = random.below(others.length + 1);
  for (const [i, server] of others.entries()) {
    if (random.chance(0.15)) continue;
    // The early ones never see the state that is lost, and return in time to vote with the victim.
    const isEarly = (i + firstAway) % 2 === 0;
    const fromMs = isEarly ? random.below(atMs + 1) : atMs + afterMs + random.below(100);
    const lateMs = isEarly ? random.below(200) : random.below(1_500);
    const toMs = backMs + (random.chance(0.2) ? -300 : lateMs);
    const at = { server };
    const cuts = ids.flatMap((id): Fault[] =>
      id === server ? [] : [{ kind: 'cut', from: at, to: { server: id } }],
    );
    const away = random.pick<Fault[]>([[{ kind: 'crash', at }], [{ kind: 'stop', at }], cuts]);
    faults.push(...away.map((fault) => ({ atMs: fromMs, forMs: toMs - fromMs, what: fault })));
  }
  if (random.chance(0.3)) {
    const cut: Fault = {
      kind: 'cut',
      from: { server: victim },
      to: { server: random.pick(others) },
    };
    faults.push({ atMs: backMs - 100, forMs: 100 + random.below(1_400), what: cut });
  }
  return faults;
}
