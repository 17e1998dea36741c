import { RELEASE } from '../../server/core/release.ts';
import type { ServerOptions } from '../../server/core/server/server.ts';
import type { SimulatedBooksOptions } from '../books/books.ts';
import { OTHER_LEDGER } from '../load/accounts.ts';
import { isAboutCities, type RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import { OLDER_RELEASE } from '../world/releases.ts';
import type { WorldOptions } from '../world/world.ts';

/**
 * Short intervals for purging erased remittance texts from the servers' files, so that it happens
 * several times per run and during faults.
 */
const ERASURE_TIMES = { roundMs: 400, waitMs: 60, stepMs: 10 };

/**
 * Settings for a very short Raft log, so that a replica that was down needs a snapshot, as it would
 * after the weeks between two real rounds of archiving.
 */
const SHORT_LOG = { segmentBytes: 16 << 10, logKeepBytes: 4 << 10, tickMs: 10 };

/** Fraction of randomly generated plans whose storage engine keeps its production sizes. */
const USUAL_BOOKS_SHARE = 0.1;

/**
 * Returns the server options for a plan. Scripted scenarios (drills) get realistic sizes. Randomly
 * generated plans get tiny caches and logs, so that rare code paths are taken.
 */
export function serverSettings(plan: RunPlan): Partial<ServerOptions> {
  // Servers that the plan upgrades start on the older release.
  const isUpgraded = plan.faults.some(({ what }) => what.kind === 'upgrade');
  return { ...sizesOf(plan), release: isUpgraded ? OLDER_RELEASE : RELEASE };
}

/**
 * Returns the storage options for a plan. In randomly generated plans a power cut loses unsynced
 * commits. Most of them also get such small sizes that LSM compactions and the deletion of archived
 * transfers take many steps, however little data a unit has.
 */
export function booksSettings({
  drill,
  seed,
  load,
  durationMs,
  units,
  faults,
}: RunPlan): SimulatedBooksOptions {
  const hasBadDisk = faults.some(({ what }) => what.kind === 'corrupt books');
  if (drill !== 'swarm') return { hasBadDisk };
  const random = new Random(seed, 'books');
  if (random.chance(USUAL_BOOKS_SHARE)) return { losesUnsynced: true, hasBadDisk };
  const unitRows = (load.perSecond * durationMs) / 1_000 / units;
  const scale = Math.min(32, Math.ceil(unitRows / 128));
  const sizes = {
    blockEntries: scale * random.pick([2, 4]),
    segmentBlocks: random.pick([1, 2, 3]),
    mergedRuns: random.pick([2, 2, 3]),
    levelEntriesMin: scale * random.pick([4, 64]),
    mergePace: random.pick([0.5, 1, 2]),
    sliceBlocksMin: random.pick([2, 4]),
    pruneRows: scale * 8,
    pruneBlocks: random.pick([1, 2]),
    snapshotRows: random.pick([1, 1_024]),
  };
  return { losesUnsynced: true, hasBadDisk, sizes };
}

export function ledgerOptions({ load }: RunPlan): Pick<WorldOptions, 'moreLedgers'> {
  return load.contended
    ? { moreLedgers: [{ ledger: OTHER_LEDGER, currency: 'USD', scale: 2 }] }
    : {};
}

function sizesOf(plan: RunPlan): Partial<ServerOptions> {
  const { drill, seed } = plan;
  if (drill !== 'swarm') return DRILL_SIZES;
  const random = new Random(seed, 'settings');
  return {
    residentTransfersMax: random.pick([0, 8, 64, 512]),
    idFilterWindow: 64,
    idFilterBytes: 256 << (4 * (seed % 4)),
    copyPartRows: seed % 2 === 0 ? 64 : 16,
    segmentBytes: (16 << 10) << random.below(6),
    logCacheBytes: (4 << 10) << random.below(8),
    logKeepBytes: (4 << 10) << (3 * random.below(5)),
    ...(plan.faults.some(({ what }) => 'pages' in what) && { tickMs: 10 }),
    ...(isAboutCities(plan) && citySettings(random)),
    ...((plan.load.old ?? 0) > 0 && seed % 4 > 0 && SHORT_LOG),
    ...((plan.load.notes ?? 0) > 0 && { erasureTimes: ERASURE_TIMES }),
  };
}

/**
 * Draws small limits for plans with a disaster failover or a tie-breaker between two cities
 * (arbiter). To stay ready for a failover, the remote server delays its writes to SQLite, and a
 * short run must sometimes reach the limits on that. It must also produce several arbiter records.
 */
function citySettings(random: Random): Partial<ServerOptions> {
  const holdLimits = { bytes: random.pick([1, 16 << 10]), stallMs: random.pick([100, 400]) };
  const [aloneMs, steadyMs] = [random.pick([100, 300]), random.pick([100, 300])];
  return {
    ...(random.chance(0.25) && { holdLimits }),
    arbiterTimes: { aloneMs, steadyMs, readMs: 200 },
    // Idle ticks are a large part of a small run's cost.
    tickMs: 10,
  };
}

/**
 * Server sizes for scripted failure scenarios (drills). Those that affect only memory use are
 * smaller than in production, because all simulated servers share one process.
 */
const DRILL_SIZES: Partial<ServerOptions> = {
  residentTransfersMax: 16_384,
  segmentBytes: 16 << 20,
  logCacheBytes: 16 << 20,
  logKeepBytes: 64 << 20,
};
