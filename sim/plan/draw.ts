// Generates the random plans of the fuzzer (swarm testing). Each concern draws from its own random
// stream, so that adding one doesn't change the rest of a seed's plan.

import { Random } from '../world/random.ts';
import { FIVE_ZONES, placesUnits } from '../world/topologies.ts';
import { clusterOf } from './cluster.ts';
import { drawAdminOps } from './draw-admin-ops.ts';
import { drawBootClock } from './draw-boot-clock.ts';
import { DEPOSED_MS, drawPromotion, drawRuleChanges, drawSplits } from './draw-cities.ts';
import { drawFaults } from './draw-faults.ts';
import { drawRollback, ROLLBACK_RUN_MS } from './draw-rollbacks.ts';
import { type FaultKind, isAdminOp } from './faults.ts';
import { isAboutCities, type LoadPlan, type RunPlan, type TimedFault } from './plan.ts';
import { DAMAGE, MILD, unsurvivable } from './survivable.ts';

/**
 * The scenario name (`drill`) of randomly generated plans. Their servers get tiny limits, so that
 * they take rare code paths.
 */
export const SWARM = 'swarm';
/** Fraction of the ordinary (not high-contention) random plans whose servers are short of CPU. */
const STARVED_SHARE = 0.08;
/**
 * Fraction of ordinary plans that get a redrawn, often larger topology and administrative commands.
 */
const LAYOUT_SHARE = 0.5;
/** Fraction of plans in which all clients compete for a few accounts. */
const CONTENDED_SHARE = 0.3;
/** Fraction of contended plans whose accounts always have a cross-unit transfer in progress. */
const NONSTOP_SHARE = 0.1;
/** Fraction of the remaining contended plans whose load is mostly reads. */
const READ_HEAVY_SHARE = 0.3;
/**
 * Fraction of random plans with faults that end with the loss of a city, after which a surviving
 * server founds a new cluster.
 */
const PROMOTION_SHARE = 0.12;
/** Fraction of eligible plans that partition two cities with an arbiter (tie-breaker). */
const SPLIT_SHARE = 0.12;
/**
 * Fraction of random plans whose transfers carry remittance information (notes). Most of these also
 * erase notes and freeze accounts.
 */
const NOTES_SHARE = 0.5;
/** Fraction of plans with faults and a steady load that also archive old transfers. */
const ARCHIVING_SHARE = 0.4;
/** Fraction of random plans in which a server is restored from a snapshot, or cloned. */
const ROLLBACK_SHARE = 0.06;
const CORRUPTION_SHARE = 0.3;
/** Fraction of plans with faults in which a server starts with a clock that is days or years off. */
const BOOT_CLOCK_SHARE = 0.2;
const SPARE_SHARE = 0.25;
/** Fraction of eligible plans whose clients resend parts of earlier requests. */
const RESENDS_SHARE = 0.6;
/**
 * Extra requests per second in an overload surge. It is short, because each request must be checked
 * too.
 */
const SURGE_PER_SECOND = 15_000;
const SURGE_MS = 700;

/**
 * Generates a short random run as a pure function of the seed. It contains only faults that the
 * cluster must survive, so a failing run has found a bug.
 */
export function drawPlan(seed: number): RunPlan {
  if (new Random(seed, 'rollback').chance(ROLLBACK_SHARE)) return SMALL_PLANS.rollbacks(seed);
  return withBootClock(drawPlanWithoutBootClock(seed));
}

/** Returns the seed's plan without a rollback, or a start with a clock that is days or years off. */
export function drawPlanWithoutBootClock(seed: number): RunPlan {
  return withCorruption(
    withArchiving(withResends(withNotes(withSpareUnits(drawAnyPlan(seed)))), ARCHIVING_SHARE),
  );
}

/**
 * Whether a random plan may bring a server back on a snapshot while those that could refuse it are
 * away. No cluster survives that, but it must raise an alert.
 */
export function mayDiverge({ drill, faults }: RunPlan): boolean {
  const kinds = faults.map(({ what }) => what.kind);
  const silences = (kind: FaultKind): boolean => kind !== 'restore' && !MILD.includes(kind);
  return drill === SWARM && kinds.includes('restore') && kinds.some(silences);
}

function drawAnyPlan(seed: number): RunPlan {
  const plan = drawWithinCluster(seed);
  if (plan.faults.length === 0 || plan.load.shape !== 'steady') return plan;
  const random = new Random(seed, 'two cities');
  const mayHaveArbiter =
    !placesUnits(plan.topology) &&
    plan.weights === '1:1:0' &&
    plan.faults.every(({ what }) => !isAdminOp(what));
  let more = plan;
  if (random.chance(PROMOTION_SHARE)) more = withFaults(plan, drawPromotion(random, plan));
  else if (mayHaveArbiter && random.chance(SPLIT_SHARE))
    more = withFaults(withSplits(random, plan), drawRuleChanges(random, plan));
  return unsurvivable(more) === null ? more : plan;
}

/**
 * Generators of small, specialized random plans, by the command-line flag of the fuzzer (`drill
 * swarm`) that selects them. They are small so that thousands can be run.
 */
export const SMALL_PLANS = {
  contended: (seed: number) => withResends(withNotes(withSpareUnits(drawContendedPlan(seed)))),
  promotions: (seed: number) => withNotes(withSpareUnits(drawPromotionPlan(seed))),
  splits: (seed: number) => withCorruption(withNotes(withSpareUnits(drawSplitPlan(seed)))),
  horizons: (seed: number) =>
    withCorruption(withArchiving(withNotes(withSpareUnits(drawArchivePlan(seed))), 1)),
  disks: (seed: number) =>
    withArchiving(withNotes(withSpareUnits(drawDiskPlan(seed))), ARCHIVING_SHARE),
  rollbacks: (seed: number) => withNotes(withSpareUnits(drawRollbackPlan(seed))),
} as const;
export type SwarmMode = keyof typeof SMALL_PLANS;

/**
 * Randomly adds remittance information (notes), its erasure, and account freezes to a plan's load.
 * They have their own random stream, so the rest of the plan doesn't depend on them.
 */
function withNotes(plan: RunPlan): RunPlan {
  const random = new Random(plan.seed, 'notes');
  const isLarge = plan.load.surge !== undefined || plan.load.perSecond >= 1_000;
  if (isLarge || !random.chance(NOTES_SHARE)) return plan;
  const notes = random.pick([0.1, 0.5, 1]);
  const [erasures, blocks] = [random.pick([0, 0.02, 0.1]), random.pick([0, 0.05, 0.15])];
  return { ...plan, load: { ...plan.load, notes, erasures, blocks } };
}

/** Randomly makes a plan's clients resend parts of their requests, unless the load is large. */
function withResends(plan: RunPlan): RunPlan {
  const random = new Random(plan.seed, 'resend share');
  const isLarge = plan.load.surge !== undefined || plan.load.perSecond >= 1_000;
  if (isLarge || isAboutCities(plan) || !random.chance(RESENDS_SHARE)) return plan;
  return { ...plan, load: { ...plan.load, resends: random.pick([0.05, 0.15, 0.3]) } };
}

export function withoutNotes(plan: RunPlan): RunPlan {
  return { ...plan, load: { ...plan.load, notes: 0, erasures: 0, blocks: 0 } };
}

/**
 * Randomly makes some of a plan's units spare (nearly empty, reserved for growth). Under half of
 * the uncontended loads, those get their first transfer late in the run.
 */
function withSpareUnits(plan: RunPlan): RunPlan {
  const random = new Random(plan.seed, 'spare units');
  if (plan.units === 1 || !random.chance(SPARE_SHARE)) return plan;
  const spareUnits = random.pick([plan.units - 1, 1 + random.below(plan.units - 1)]);
  if (plan.load.contended === true || random.chance(0.5)) return { ...plan, spareUnits };
  return { ...plan, spareUnits, load: { ...plan.load, spareRests: random.pick([0.5, 0.9]) } };
}

/**
 * Returns the plan with coalescing turned off, so that clients don't merge independent single
 * transfers into one request.
 */
export function withoutCoalescing(plan: RunPlan): RunPlan {
  const { bundles, batchMs: _, ...load } = plan.load;
  return bundles === true ? { ...plan, load } : plan;
}

export function withoutSpareUnits(plan: RunPlan): RunPlan {
  const { spareUnits: _, ...even } = plan;
  return even;
}

/**
 * Randomly adds corruption of one server's SQLite books to a plan, if the cluster must survive it.
 */
function withCorruption(plan: RunPlan): RunPlan {
  const random = new Random(plan.seed, 'corruption');
  if (plan.faults.length === 0 || !random.chance(CORRUPTION_SHARE)) return plan;
  const at = { server: random.pick(clusterOf(plan).servers).id };
  const atMs = random.below(plan.durationMs);
  const more = withFaults(plan, [{ atMs, forMs: 0, what: { kind: 'corrupt books', at } }]);
  return unsurvivable(more) === null ? more : plan;
}

/**
 * Randomly lets a server start with a wrong clock. A plan with a promotion gets none, because the
 * promoted server is alone, and so must trust its clock.
 */
function withBootClock(plan: RunPlan): RunPlan {
  const random = new Random(plan.seed, 'boot clock');
  const isEligible =
    plan.faults.length > 0 && plan.faults.every(({ what }) => what.kind !== 'promote');
  if (!isEligible || !random.chance(BOOT_CLOCK_SHARE)) return plan;
  const more = withFaults(plan, drawBootClock(random, plan));
  return unsurvivable(more) === null ? more : plan;
}

/**
 * With probability `share`, adds 1 to 3 rounds of archiving, and requests about old transfers, to a
 * plan that has faults and a steady load.
 */
function withArchiving(plan: RunPlan, share: number): RunPlan {
  const random = new Random(plan.seed, 'horizons');
  const { faults, load, durationMs } = plan;
  if (faults.length === 0 || load.shape !== 'steady' || !random.chance(share)) return plan;
  const archives = Array.from({ length: 1 + random.below(3) }, (): TimedFault => {
    const [atMs, from] = [random.below(0.7 * durationMs), 1 + random.below(load.accounts)];
    const what = {
      kind: 'archive',
      ageMs: Math.floor(random.pick([0, 0.1, 0.5]) * (durationMs - atMs)),
      ...(random.chance(0.7) && { retireMs: random.pick([0, 100, 400]) }),
      ...(random.chance(0.4) && { keep: { from, to: from + random.below(load.accounts >> 2) } }),
    } as const;
    return { atMs, forMs: null, what };
  });
  return withFaults({ ...plan, load: { ...load, old: random.pick([0.15, 0.4]) } }, archives);
}

export function withoutArchiving(plan: RunPlan): RunPlan {
  const faults = plan.faults.filter(({ what }) => what.kind !== 'archive');
  return { ...plan, load: { ...plan.load, old: 0 }, faults };
}

/**
 * Draws a plan in which one server is down for so long that the others may archive transfers that
 * it hasn't received. The first archiving comes before the crash, because a cluster accepts its
 * first archive command only while all servers respond.
 */
function drawArchivePlan(seed: number): RunPlan {
  const random = new Random(seed, 'aging plan');
  const at = { server: 1 + random.below(3) };
  const [atMs, books] = [500 + random.below(400), random.pick(['lost', 'kept', 'kept'] as const)];
  const what = { kind: 'archive', ageMs: 0 } as const;
  return withFaults(drawSmall(random, seed, 3_000), [
    { atMs: 0, forMs: null, what },
    { atMs, forMs: 1_700 + random.below(400), what: { kind: 'crash', at, books } },
    { atMs: atMs + random.below(200), forMs: null, what },
  ]);
}

/**
 * Draws a plan in which one server's disk corrupts pages 1 to 3 times, while it runs or is down.
 */
function drawDiskPlan(seed: number): RunPlan {
  const random = new Random(seed, 'disk plan');
  const at = { server: random.pick([1, 1, 2, 3]) };
  const faults = Array.from({ length: 1 + random.below(3) }, (_, i): TimedFault[] => {
    const atMs = 800 + random.below(1_100);
    // At most one corruption of the log: two could destroy both of its records of one fact
    // (docs/concepts/guarantees.md).
    const isLog = i === 0 && random.chance(0.4);
    const books = { kind: 'corrupt books', at, pages: random.pick([1, 2, 4, 12]) } as const;
    const what = isLog ? ({ kind: 'corrupt log', at } as const) : books;
    const down = { kind: random.pick(['crash', 'stop'] as const), at };
    const restart = { atMs: atMs - 200 + random.below(400), forMs: 300, what: down };
    return [{ atMs, forMs: 0, what }, ...(isLog || random.chance(0.4) ? [restart] : [])];
  });
  const plan = drawSmall(random, seed, 2_500);
  const moves = plan.topology === '2-2-1' ? drawMoves(random, faults[0]![0]!.atMs) : [];
  return withFaults({ ...plan, load: { ...plan.load, perSecond: 60 } }, [
    ...faults.flat(),
    ...moves,
  ]);
}

/** Draws commands that move one replica of each unit away and back, starting around `nearMs`. */
function drawMoves(random: Random, nearMs: number): TimedFault[] {
  const what = { kind: 'move', place: random.below(3), andBack: true } as const;
  return [
    { atMs: 0, forMs: null, what: { kind: 'balance' } },
    { atMs: nearMs - 300 + random.below(400), forMs: null, what },
  ];
}

function drawPromotionPlan(seed: number): RunPlan {
  const random = new Random(seed, 'promotion plan');
  const durationMs = random.chance(0.1) ? Math.ceil(1.4 * DEPOSED_MS) : 1_300;
  const plan: RunPlan = {
    ...drawSmall(random, seed, durationMs),
    // A server that leads is not promotable, but a promotion that isn't refused must still be
    // correct.
    ...(random.chance(0.1) && { weights: '1:1:1' }),
    ...(random.chance(0.2) && { survives: 'city' }),
  };
  return withFaults(plan, drawPromotion(random, plan));
}

function drawRollbackPlan(seed: number): RunPlan {
  const random = new Random(seed, 'rollback plan');
  const plan = drawSmall(random, seed, ROLLBACK_RUN_MS);
  const load = { ...plan.load, perSecond: 40 };
  return withFaults({ ...plan, load }, drawRollback(random, plan));
}

function drawSplitPlan(seed: number): RunPlan {
  const random = new Random(seed, 'split plan');
  const plan = drawSmall(random, seed, random.pick([900, 2_000]));
  // The arbiter concerns commits, whatever they contain. Holds would only make the run wait for
  // their expiry.
  const load = { ...plan.load, perSecond: 80, twoPhase: 0, special: 0, wideChains: 0, imports: 0 };
  return withSplits(random, { ...plan, load });
}

/**
 * Draws a small plan with many cross-unit transfers, and without faults that destroy data or change
 * a server's release.
 */
function drawSmall(random: Random, seed: number, durationMs: number): RunPlan {
  const topology = random.chance(0.15) ? '2-2-1' : '1-1-1';
  const base = { ...drawContendedPlan(seed), topology, weights: '1:1:0', durationMs } as const;
  const mixed = { ...drawLoad(random, seed, base.units), crossings: 0.7, shape: 'steady' } as const;
  const others = random.chance(0.4) ? drawFaults(new Random(seed, 'faults'), base) : [];
  return {
    ...base,
    load: { ...(random.chance(0.6) ? base.load : mixed), perSecond: random.pick([100, 150]) },
    faults: others.filter(({ what }) => ![...DAMAGE, 'upgrade', 'downgrade'].includes(what.kind)),
  };
}

function withSplits(random: Random, plan: RunPlan): RunPlan {
  return withFaults({ ...plan, survives: 'city', arbiter: true }, drawSplits(random, plan));
}

function withFaults(plan: RunPlan, more: readonly TimedFault[]): RunPlan {
  return { ...plan, faults: [...plan.faults, ...more].toSorted((a, b) => a.atMs - b.atMs) };
}

/**
 * Draws a plan's topology, load and faults, without a disaster failover or a tie-breaker between
 * cities.
 */
function drawWithinCluster(seed: number): RunPlan {
  const contended = new Random(seed, 'contended');
  if (contended.chance(CONTENDED_SHARE)) {
    if (contended.chance(NONSTOP_SHARE)) return drawNonstop(seed);
    return contended.chance(READ_HEAVY_SHARE) ? drawReadHeavy(seed) : drawContendedPlan(seed);
  }
  const random = new Random(seed, 'plan');
  const topology = random.chance(0.3) ? '2-2-1' : '1-1-1';
  const units = random.pick([1, 2, 3, 4, 4, 8]);
  // Most runs are short.
  const durationMs = random.pick([1_500, 3_000, 4_000, 5_000, 6_000, 9_000]);
  const plan: RunPlan = {
    drill: SWARM,
    seed,
    topology,
    weights: random.chance(0.3) ? '1:1:1' : '1:1:0',
    units,
    durationMs,
    load: drawLoad(random, seed, units),
    faults: drawFaults(new Random(seed, 'faults'), { topology, units, durationMs }),
  };
  const busy = new Random(seed, 'busy');
  if (busy.chance(STARVED_SHARE)) return drawStarved(busy, plan);
  const layout = new Random(seed, 'rooms');
  const drawn = layout.chance(LAYOUT_SHARE) ? drawLayout(layout, plan) : plan;
  const problem = unsurvivable(drawn);
  if (problem !== null) throw new Error(`the plan of seed ${seed} asks too much: ${problem}`);
  return drawn;
}

/**
 * Draws a plan in which all clients compete for a few accounts in several units, under any faults.
 * It is small, so that thousands can be run.
 */
function drawContendedPlan(seed: number): RunPlan {
  const random = new Random(seed, 'contended plan');
  // Each feature is absent from some loads, so that it can't hide a bug in another.
  const share = (most: number) => (random.chance(0.2) ? 0 : (most * (20 + random.below(81))) / 100);
  const scope = {
    topology: '1-1-1',
    units: random.pick([2, 3, 3, 4]),
    durationMs: 1_500,
  } as const;
  return {
    drill: SWARM,
    seed,
    ...scope,
    weights: random.chance(0.5) ? '1:1:1' : '1:1:0',
    load: {
      contended: true,
      perSecond: random.pick([50, 100, 150]),
      accounts: random.pick([3, 4, 5, 5, 8]),
      popularity: 'uniform',
      shape: 'steady',
      crossings: 0,
      twoPhase: share(0.4),
      chains: share(0.5),
      reads: share(0.5),
      repeats: share(0.15),
      special: share(0.4),
      unnamed: share(0.3),
      idClashes: share(0.2),
      balances: share(0.3),
      nobodys: share(0.2),
      batches: share(0.3),
      consistent: share(0.8),
      overdrawing: share(0.2),
    },
    faults: drawFaults(new Random(seed, 'faults'), scope),
  };
}

/**
 * Draws a plan without faults in which payments on 2 accounts never pause. It tests that the rare
 * transfers that sweep a whole balance don't starve.
 */
function drawNonstop(seed: number): RunPlan {
  const plan = drawContendedPlan(seed);
  const none = { crossings: 0, twoPhase: 0, chains: 0, reads: 0, repeats: 0 };
  const few = { contended: true, accounts: 2, popularity: 'one hot', shape: 'steady' } as const;
  return {
    ...plan,
    units: 4,
    durationMs: 3_000,
    load: { ...few, ...none, perSecond: 1_000, special: 0.002 },
    faults: [],
  };
}

/**
 * Draws a contended plan of mostly reads. Some leaders are far away, so that several reads fall
 * between the debit and the credit of one cross-unit transfer.
 */
function drawReadHeavy(seed: number): RunPlan {
  const plan = drawContendedPlan(seed);
  const load = { ...plan.load, perSecond: 900, reads: 0.9, consistent: 0.2 };
  return { ...plan, weights: '1:1:1', load };
}

/**
 * Redraws a plan's topology and faults, and adds administrative commands as far as the cluster must
 * survive the combination.
 */
function drawLayout(random: Random, base: RunPlan): RunPlan {
  const topology = random.pick(['1-1-1', '2-2-1', '3-3-3', FIVE_ZONES, FIVE_ZONES] as const);
  const durationMs = Math.max(base.durationMs, 3_000);
  // Each replica slows the simulation, and all 9 servers start with all units.
  const units = topology === '3-3-3' ? Math.min(base.units, 4) : base.units;
  const scope = { topology, units, durationMs };
  const faults = drawFaults(new Random(base.seed, 'faults'), scope);
  const hasFive = topology === FIVE_ZONES && random.chance(0.25);
  let plan: RunPlan = { ...base, ...scope, ...(hasFive && { copies: 5 }), faults };
  const addIfSurvivable = (more: Partial<RunPlan>) => {
    if (unsurvivable({ ...plan, ...more }) === null) plan = { ...plan, ...more };
  };
  if (random.chance(0.15)) addIfSurvivable({ survives: 'city' });
  for (const ops of drawAdminOps(random, plan))
    addIfSurvivable({ faults: [...plan.faults, ...ops] });
  return { ...plan, faults: plan.faults.toSorted((a, b) => a.atMs - b.atMs) };
}

/**
 * Starves a plan's servers of CPU, and in half of the cases adds an overload surge. All faults are
 * removed, so any repeated work is caused by the servers themselves.
 */
function drawStarved(random: Random, plan: RunPlan): RunPlan {
  const servers = clusterOf(plan).servers.length;
  const cores = (servers * random.pick([13, 15, 20])) / 100;
  const surge = { perSecond: SURGE_PER_SECOND, from: 0.2, to: 0.2 + SURGE_MS / plan.durationMs };
  const load = random.chance(0.5) ? plan.load : { ...plan.load, surge };
  return { ...plan, cores, load, faults: [] };
}

/**
 * Draws a random request mix. Each feature is absent from some loads, so that it can't hide a bug
 * in another.
 */
function drawLoad(random: Random, seed: number, units: number): LoadPlan {
  const share = (most: number) => (random.chance(0.4) ? 0 : random.below(101) * (most / 100));
  return {
    perSecond: random.pick([30, 100, 200, 400, 800]),
    accounts: random.pick([4, 12, 40, 200]),
    popularity: random.pick(['uniform', 'zipf', 'one hot']),
    crossings: units === 1 ? 0 : share(0.6),
    twoPhase: share(0.3),
    chains: share(0.3),
    reads: share(0.3),
    repeats: share(0.3),
    shape: random.chance(0.1) ? 'bank day' : 'steady',
    special: share(0.1),
    wideChains: units === 1 ? 0 : share(1),
    newAccounts: share(0.1),
    unnamed: share(0.5),
    earlyEnds: share(0.3),
    // Few runs reuse ids, because the id then doesn't show what became of a transfer.
    idClashes: random.chance(0.1) ? share(0.3) : 0,
    balances: share(0.5),
    ...drawMore(new Random(seed, 'more of the load')),
  };
}

function drawMore(random: Random): Partial<LoadPlan> {
  const batchMs = random.chance(0.2) ? 50 + random.below(250) : null;
  return {
    spread: random.chance(0.4) ? 0.2 : 0,
    nobodys: random.chance(0.3) ? 0.05 : 0,
    readBacks: random.chance(0.5) ? 0.3 : 0,
    imports: random.chance(0.2) ? 0.4 : 0,
    ...(batchMs !== null && { batchMs }),
    ...(batchMs === null && random.chance(0.25) && { batchMs: 100, bundles: true }),
  };
}
