import type { Random } from '../world/random.ts';
import type { Fault } from './faults.ts';
import type { RunPlan, TimedFault } from './plan.ts';

const FIRST_CITY = { city: 'hz' };
const FAR = { city: 'sh' };
const BETWEEN = { from: FIRST_CITY, to: FAR };
/**
 * Time that a run needs before it loses its primary city, so that the remote city's server can
 * first be elected leader and deposed again.
 */
export const DEPOSED_MS = 2_600;

/**
 * Draws the faults that end a run with the loss of the primary city, after which the remote city's
 * server founds a new cluster (promotion). They are added to the plan's other faults.
 */
export function drawPromotion(random: Random, { durationMs }: RunPlan): TimedFault[] {
  const atMs = durationMs - 200 - random.below(Math.floor(durationMs / 5));
  const lostMs = atMs - random.below(random.chance(0.5) ? 20 : 200);
  const faults = [slowLink(random, random.pick([60, 60, 250])), ...farOutages(random, lostMs)];
  if (random.chance(0.3)) {
    // Without this link the far server completes no round of commit-index queries, while the other
    // zone's leaders keep booking.
    const what: Fault = { kind: 'cut', from: nearZone(random), to: FAR };
    faults.push({ atMs: random.below(lostMs), forMs: null, what });
  }
  if (lostMs > DEPOSED_MS && random.chance(0.7)) faults.push(...deposed(random, lostMs));
  const forMs = random.chance(0.7) ? null : random.below(durationMs - lostMs);
  const fate = random.below(3);
  if (fate > 0) faults.push({ atMs: lostMs, forMs, what: { kind: 'cut', ...BETWEEN } });
  if (fate < 2) faults.push({ atMs: lostMs, forMs, what: { kind: 'crash', at: FIRST_CITY } });
  return [...faults, { atMs, forMs: null, what: { kind: 'promote', ...stopOf(random) } }];
}

/**
 * Draws partitions between two cities that have an arbiter (a tie-breaker in an object store), so
 * that the primary city goes on alone and then rejoins. In the last partition, both cities ask the
 * arbiter at about the same time.
 */
export function drawSplits(random: Random, { durationMs }: RunPlan): TimedFault[] {
  const splitMs = durationMs - 500 - random.below(100);
  const faults = [slowLink(random, 20), ...farOutages(random, splitMs)];
  // It takes most of a second until the arbiter again records that both cities have every commit.
  for (let left = splitMs > 1_000 ? 1 + random.below(2) : 0; left > 0; left -= 1) {
    const what = random.pick<Fault>([
      { kind: 'cut', ...BETWEEN },
      { kind: 'cut', ...BETWEEN, oneWay: true },
      { kind: 'cut', from: FAR, to: FIRST_CITY, oneWay: true },
      { kind: 'cut', from: nearZone(random), to: FAR },
      { kind: 'clog', ...BETWEEN },
      { kind: 'stalled disk', at: FAR },
    ]);
    faults.push({
      atMs: random.below(splitMs - 1_000),
      forMs: 150 + random.below(350),
      what,
    });
  }
  for (let left = random.below(4); left > 0; left -= 1) {
    const at = random.pick([FIRST_CITY, FIRST_CITY, FAR, nearZone(random)]);
    const what = random.pick<Fault>([
      { kind: 'bucket away', at },
      { kind: 'slow bucket', at, ms: 1 + random.below(400) },
      { kind: 'lost bucket answers', at, share: (10 + random.below(80)) / 100 },
    ]);
    const atMs = random.below(durationMs);
    faults.push({ atMs, forMs: random.below(durationMs - atMs), what });
  }
  const isLost = random.chance(0.2);
  if (isLost)
    faults.push({
      atMs: splitMs + random.below(300),
      forMs: null,
      what: { kind: 'crash', at: FIRST_CITY },
    });
  const when = random.chance(0.15) ? { whenAloneMs: 1 + random.below(200) } : {};
  const what: Fault = { kind: 'promote', ...stopOf(random), ...when };
  return [
    ...faults,
    { atMs: splitMs, forMs: null, what: { kind: 'cut', ...BETWEEN } },
    { atMs: splitMs - 50 + random.below(random.pick([100, 200, 400])), forMs: null, what },
  ];
}

/**
 * Draws up to 2 commands of an operator: one removes the external tie-breaker between the two
 * cities (arbiter), and the next sets it again.
 */
export function drawRuleChanges(random: Random, { durationMs }: RunPlan): TimedFault[] {
  const changes: Fault[] = [
    { kind: 'survive', survives: random.pick(['zone', 'city']) },
    { kind: 'survive', survives: 'city', arbiter: true },
  ];
  const thirdMs = Math.floor(durationMs / 3);
  return changes
    .slice(0, random.below(3))
    .map((what, i) => ({ atMs: i * thirdMs + random.below(thirdMs), forMs: thirdMs, what }));
}

/**
 * Returns a delay on the link from one zone of the primary city to the remote city, for the whole
 * run. With equal links, the remote server's logs of all units end at about the same moment, which
 * hides most failover bugs.
 */
function slowLink(random: Random, spreadMs: number): TimedFault {
  const ms = 10 + random.below(spreadMs);
  const what: Fault = { kind: 'delay', from: nearZone(random), to: FAR, ms, jitterMs: 0 };
  return { atMs: 0, forMs: null, what: random.chance(0.5) ? what : { ...what, oneWay: true } };
}

/**
 * Draws outages of the far city's server that end before `beforeMs`. It must then catch up,
 * possibly from a snapshot.
 */
function farOutages(random: Random, beforeMs: number): TimedFault[] {
  const outages: Fault[] = [
    { kind: 'crash', at: FAR, books: random.pick(['lost', 'kept']) },
    { kind: 'stop', at: FAR },
    { kind: 'cut', ...BETWEEN },
    { kind: 'slow books', at: FAR, times: 2 + random.below(200) },
  ];
  return outages
    .filter(() => random.chance(0.12))
    .map((what) => {
      const atMs = random.below(beforeMs);
      return { atMs, forMs: random.below(beforeMs - atMs), what };
    });
}

/**
 * Returns faults that get the remote city's server elected leader and then deposed, shortly before
 * the primary city (zones hz1 and hz2) is lost at `lostMs`.
 * 1. Only the remote server receives hz1's last entries, and hz1 crashes, so the remote server
 *    wins.
 * 2. It is cut off from hz1 and hz2, and then reconnected to hz2 alone.
 * In the units that hz1 leads, its logs thus still end with its own uncommitted entries.
 */
function deposed(random: Random, lostMs: number): TimedFault[] {
  const [hz1, hz2] = [{ zone: 'hz1' }, { zone: 'hz2' }];
  const cutMs = lostMs - 700 - random.below(200);
  const atMs = cutMs - 1_700;
  return [
    { atMs, forMs: 200, what: { kind: 'cut', from: hz1, to: hz2 } },
    { atMs: atMs + 150, forMs: 1_400, what: { kind: 'crash', at: hz1 } },
    { atMs: cutMs, forMs: null, what: { kind: 'cut', from: hz1, to: FAR } },
    { atMs: cutMs, forMs: 450 + random.below(200), what: { kind: 'cut', from: hz2, to: FAR } },
  ];
}

/**
 * The remote city's server is stopped before it founds a new cluster. Draws whether that is by a
 * power cut, instead of gracefully.
 */
function stopOf(random: Random): { readonly crash?: true } {
  return random.chance(0.5) ? { crash: true } : {};
}

function nearZone(random: Random): { readonly zone: string } {
  return { zone: random.pick(['hz1', 'hz2']) };
}
