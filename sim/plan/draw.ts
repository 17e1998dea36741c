import { Random } from '../world/random.ts';
import { FIVE_ROOMS, isSpread } from '../world/topologies.ts';
import { clusterOf } from './cluster.ts';
import { DEPOSED_MS, drawPromotion, drawRuleChanges, drawSplits } from './draw-cities.ts';
import { drawFaults } from './draw-faults.ts';
import { drawOrders } from './draw-orders.ts';
import { isOrder } from './faults.ts';
import { hasOlderRelease, type LoadPlan, type Plan, type TimedFault } from './plan.ts';
import { DAMAGE, unsurvivable } from './survivable.ts';

/** Servers of this drill get small limits, so that rare paths are walked. */
export const SWARM = 'swarm';
/** This share of plans has servers with too little of a processor. */
const BUSY_SHARE = 0.08;
/** In this share of plans units live on some of the servers, or an operator changes the layout. */
const ROOMS_SHARE = 0.5;
/** This share of plans has a contended load. */
const CONTENDED_SHARE = 0.3;
/** This share of those has accounts that always have an open crossing. */
const NEVER_QUIET_SHARE = 0.1;
/** This share of the rest has mostly reads. */
const MUCH_READ_SHARE = 0.3;
/** These shares of plans end with a promotion, and with a split of two cities that have an arbiter. */
const PROMOTION_SHARE = 0.12;
const SPLIT_SHARE = 0.12;
/** This share of plans has notes, and most of those have erasures and blocks. */
const NOTES_SHARE = 0.5;
/** This share of plans with faults and a steady load has horizons. */
const HORIZONS_SHARE = 0.4;
const CORRUPTION_SHARE = 0.3;
const SPARE_SHARE = 0.25;
/** A surge is short, for each request is work for the checks too. */
const SURGE_PER_SECOND = 15_000;
const SURGE_MS = 700;

/**
 * A short run may have anything in it that the cluster must survive, so a run that fails has found
 * a fault of ours. The plan is a function of the seed alone.
 */
export function drawPlan(seed: number): Plan {
  return withCorruption(withHorizons(withNotes(withSpareUnits(drawAnyPlan(seed))), HORIZONS_SHARE));
}

function drawAnyPlan(seed: number): Plan {
  const plan = drawWithinCluster(seed);
  if (plan.faults.length === 0 || plan.load.shape !== 'steady') return plan;
  const random = new Random(seed, 'two cities');
  const mayHaveArbiter =
    !isSpread(plan.topology) &&
    plan.weights === '1:1:0' &&
    plan.faults.every(({ what }) => !isOrder(what));
  let more = plan;
  if (random.chance(PROMOTION_SHARE)) more = withFaults(plan, drawPromotion(random, plan));
  else if (mayHaveArbiter && random.chance(SPLIT_SHARE))
    more = withFaults(withSplits(random, plan), drawRuleChanges(random, plan));
  return unsurvivable(more) === null ? more : plan;
}

/** The swarm has these modes of small runs, so that there can be thousands of them. */
export const SMALL_PLANS = {
  contended: (seed: number) => withNotes(withSpareUnits(drawContendedPlan(seed))),
  promotions: (seed: number) => withNotes(withSpareUnits(drawPromotionPlan(seed))),
  splits: (seed: number) => withCorruption(withNotes(withSpareUnits(drawSplitPlan(seed)))),
  horizons: (seed: number) =>
    withCorruption(withHorizons(withNotes(withSpareUnits(drawAgingPlan(seed))), 1)),
  disks: (seed: number) =>
    withHorizons(withNotes(withSpareUnits(drawDiskPlan(seed))), HORIZONS_SHARE),
} as const;
export type SmallPlans = keyof typeof SMALL_PLANS;

/** Notes and blocks are drawn last and apart, so that the rest of a plan does not depend on them. */
function withNotes(plan: Plan): Plan {
  const random = new Random(plan.seed, 'notes');
  const isLarge = plan.load.surge !== undefined || plan.load.perSecond >= 1_000;
  if (isLarge || !random.chance(NOTES_SHARE)) return plan;
  const notes = random.pick([0.1, 0.5, 1]);
  const [erasures, blocks] = [random.pick([0, 0.02, 0.1]), random.pick([0, 0.05, 0.15])];
  return { ...plan, load: { ...plan.load, notes, erasures, blocks } };
}

export function withoutNotes(plan: Plan): Plan {
  return { ...plan, load: { ...plan.load, notes: 0, erasures: 0, blocks: 0 } };
}

/** So are spare units. In half of the usual loads they get their first transfer late. */
function withSpareUnits(plan: Plan): Plan {
  const random = new Random(plan.seed, 'spare units');
  if (plan.units === 1 || hasOlderRelease(plan) || !random.chance(SPARE_SHARE)) return plan;
  const spareUnits = random.pick([plan.units - 1, 1 + random.below(plan.units - 1)]);
  if (plan.load.contended === true || random.chance(0.5)) return { ...plan, spareUnits };
  return { ...plan, spareUnits, load: { ...plan.load, spareRests: random.pick([0.5, 0.9]) } };
}

export function withoutBundles(plan: Plan): Plan {
  const { bundles, batchMs: _, ...load } = plan.load;
  return bundles === true ? { ...plan, load } : plan;
}

export function withoutSpareUnits(plan: Plan): Plan {
  const { spareUnits: _, ...even } = plan;
  return even;
}

/** So is corruption of the books. */
function withCorruption(plan: Plan): Plan {
  const random = new Random(plan.seed, 'corruption');
  if (plan.faults.length === 0 || !random.chance(CORRUPTION_SHARE)) return plan;
  const at = { server: random.pick(clusterOf(plan).servers).id };
  const atMs = random.below(plan.durationMs);
  const more = withFaults(plan, [{ atMs, forMs: 0, what: { kind: 'corrupt books', at } }]);
  return unsurvivable(more) === null ? more : plan;
}

/** Horizons are drawn last and apart too. */
function withHorizons(plan: Plan, share: number): Plan {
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

export function withoutHorizons(plan: Plan): Plan {
  const faults = plan.faults.filter(({ what }) => what.kind !== 'archive');
  return { ...plan, load: { ...plan.load, old: 0 }, faults };
}

/**
 * One server is away for long enough that the others may delete what it lacks. A cluster takes its first
 * horizon only while all servers answer, so that comes before.
 */
function drawAgingPlan(seed: number): Plan {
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

/** The disk of one server goes bad several times, while the server runs or while it is down. */
function drawDiskPlan(seed: number): Plan {
  const random = new Random(seed, 'disk plan');
  const at = { server: random.pick([1, 1, 2, 3]) };
  const faults = Array.from({ length: 1 + random.below(3) }, (_, i): TimedFault[] => {
    const atMs = 800 + random.below(1_100);
    // Two damages may destroy both of the log's records of one fact (docs/concepts/guarantees.md).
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

/** A replica of each unit begins to move shortly before or after this time. */
function drawMoves(random: Random, nearMs: number): TimedFault[] {
  const what = { kind: 'move', place: random.below(3), andBack: true } as const;
  return [
    { atMs: 0, forMs: null, what: { kind: 'balance' } },
    { atMs: nearMs - 300 + random.below(400), forMs: null, what },
  ];
}

function drawPromotionPlan(seed: number): Plan {
  const random = new Random(seed, 'promotion plan');
  const durationMs = random.chance(0.1) ? Math.ceil(1.4 * DEPOSED_MS) : 1_300;
  const plan: Plan = {
    ...drawSmall(random, seed, durationMs),
    // A server that leads is not promotable, but a promotion that is not refused must still be right.
    ...(random.chance(0.1) && { weights: '1:1:1' }),
    ...(random.chance(0.2) && { survives: 'city' }),
  };
  return withFaults(plan, drawPromotion(random, plan));
}

function drawSplitPlan(seed: number): Plan {
  const random = new Random(seed, 'split plan');
  const plan = drawSmall(random, seed, random.pick([900, 2_000]));
  // The arbiter is about commits, whatever they hold. Holds would only make the run wait for their expiry.
  const load = { ...plan.load, perSecond: 80, twoPhase: 0, special: 0, wideChains: 0, imports: 0 };
  return withSplits(random, { ...plan, load });
}

/** Many crossings, under any faults by which no server loses data or changes its release. */
function drawSmall(random: Random, seed: number, durationMs: number): Plan {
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

function withSplits(random: Random, plan: Plan): Plan {
  return withFaults({ ...plan, survives: 'city', arbiter: true }, drawSplits(random, plan));
}

function withFaults(plan: Plan, more: readonly TimedFault[]): Plan {
  return { ...plan, faults: [...plan.faults, ...more].toSorted((a, b) => a.atMs - b.atMs) };
}

function drawWithinCluster(seed: number): Plan {
  const contended = new Random(seed, 'contended');
  if (contended.chance(CONTENDED_SHARE)) {
    if (contended.chance(NEVER_QUIET_SHARE)) return drawNeverQuiet(seed);
    return contended.chance(MUCH_READ_SHARE) ? drawMuchRead(seed) : drawContendedPlan(seed);
  }
  const random = new Random(seed, 'plan');
  const topology = random.chance(0.3) ? '2-2-1' : '1-1-1';
  const units = random.pick([1, 2, 3, 4, 4, 8]);
  // Many runs are short and few are long.
  const durationMs = random.pick([1_500, 3_000, 4_000, 5_000, 6_000, 9_000]);
  const plan: Plan = {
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
  if (busy.chance(BUSY_SHARE)) return drawBusy(busy, plan);
  const rooms = new Random(seed, 'rooms');
  const drawn = rooms.chance(ROOMS_SHARE) ? drawRooms(rooms, plan) : plan;
  const problem = unsurvivable(drawn);
  if (problem !== null) throw new Error(`the plan of seed ${seed} asks too much: ${problem}`);
  return drawn;
}

/**
 * A few accounts in several units, under any faults. These runs are small, so that there can be
 * thousands of them.
 */
function drawContendedPlan(seed: number): Plan {
  const random = new Random(seed, 'contended plan');
  // Each concern is missing from some loads, so that it can't hide another.
  const share = (most: number) => (random.chance(0.2) ? 0 : (most * (20 + random.below(81))) / 100);
  const frame = {
    topology: '1-1-1',
    units: random.pick([2, 3, 3, 4]),
    durationMs: 1_500,
  } as const;
  return {
    drill: SWARM,
    seed,
    ...frame,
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
    faults: drawFaults(new Random(seed, 'faults'), frame),
  };
}

/** Nothing fails, and payments never pause. A few sweeps must still get through. */
function drawNeverQuiet(seed: number): Plan {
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

/** Several reads fall between the two sides of one crossing, since some leaders are far away. */
function drawMuchRead(seed: number): Plan {
  const plan = drawContendedPlan(seed);
  const load = { ...plan.load, perSecond: 900, reads: 0.9, consistent: 0.2 };
  return { ...plan, weights: '1:1:1', load };
}

/** Orders come on top of any other faults, as far as the cluster must survive both. */
function drawRooms(random: Random, base: Plan): Plan {
  const topology = random.pick(['1-1-1', '2-2-1', '3-3-3', FIVE_ROOMS, FIVE_ROOMS] as const);
  const durationMs = Math.max(base.durationMs, 3_000);
  // Each replica costs time, and nine servers begin with all units.
  const units = topology === '3-3-3' ? Math.min(base.units, 4) : base.units;
  const frame = { topology, units, durationMs };
  const faults = drawFaults(new Random(base.seed, 'faults'), frame);
  const hasFive = topology === FIVE_ROOMS && random.chance(0.25);
  let plan: Plan = { ...base, ...frame, ...(hasFive && { copies: 5 }), faults };
  const addIfSurvivable = (more: Partial<Plan>) => {
    if (unsurvivable({ ...plan, ...more }) === null) plan = { ...plan, ...more };
  };
  if (random.chance(0.15)) addIfSurvivable({ survives: 'city' });
  for (const orders of drawOrders(random, plan))
    addIfSurvivable({ faults: [...plan.faults, ...orders] });
  return { ...plan, faults: plan.faults.toSorted((a, b) => a.atMs - b.atMs) };
}

/**
 * Servers have little of a processor, and half the time far more to do than they can. There are no
 * faults besides, so whatever is done twice is of the servers' own making.
 */
function drawBusy(random: Random, plan: Plan): Plan {
  const servers = clusterOf(plan).servers.length;
  const cores = (servers * random.pick([13, 15, 20])) / 100;
  const surge = { perSecond: SURGE_PER_SECOND, from: 0.2, to: 0.2 + SURGE_MS / plan.durationMs };
  const load = random.chance(0.5) ? plan.load : { ...plan.load, surge };
  return { ...plan, cores, load, faults: [] };
}

/** Each concern is missing from some loads, so that it can't hide another. */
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
    // Few runs have these, since nobody can tell by its id what became of such a transfer.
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
