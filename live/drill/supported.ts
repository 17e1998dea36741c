import { holdersOf, preferredLeader, type Topology } from '../../server/core/topology.ts';
import { initialTopology, unitsUpTo, unplaced } from '../../sim/plan/cluster.ts';
import { type AdminOp, type Fault, type FaultKind, isAdminOp } from '../../sim/plan/faults.ts';
import type { RunPlan } from '../../sim/plan/plan.ts';

/** Longest duration allowed for a live drill, which runs in real time: 1 hour. */
const DURATION_MS_MAX = 3_600_000;
const WHEN_ALONE_MS_MIN = 5_000;

const DISK = 'a drill cannot inject this fault into real disks';
const STREAM = 'servers communicate over streams, which neither reorder nor duplicate messages';
const CLOCK = 'all processes on this machine have one clock';
const VOLUME = 'a drill does not copy the volumes of real processes';
const BUCKET = 'a drill cannot inject this fault into a real bucket';
const RELEASE = 'all servers are started from this one release';

/**
 * For each kind of fault, the reason why it can't be injected into real processes, or null if it
 * can.
 */
const NOT_LIVE: Readonly<Record<Exclude<FaultKind, AdminOp['kind']>, string | null>> = {
  crash: null,
  stop: null,
  pause: null,
  'slow lookup': "servers on this machine use IP addresses, so they don't ask DNS",
  'slow cpu': 'all processes share the cores of this machine',
  wipe: 'a server whose disk is gone must be replaced by one with a new id',
  restore: VOLUME,
  clone: VOLUME,
  upgrade: RELEASE,
  downgrade: RELEASE,
  cut: null,
  delay: null,
  loss: null,
  clog: null,
  bandwidth: null,
  'half-open': 'the ends of a connection on this machine always learn that it has closed',
  duplicate: STREAM,
  reorder: STREAM,
  'slow disk': DISK,
  'stalled disk': DISK,
  'full disk': DISK,
  'failed sync': DISK,
  'lying disk': DISK,
  'bit rot': DISK,
  'corrupt log': DISK,
  'lost write': DISK,
  'misdirected write': DISK,
  'corrupt books': DISK,
  'slow books': DISK,
  'clock jump': CLOCK,
  'clock drift': CLOCK,
  drain: null,
  'bucket away': BUCKET,
  'slow bucket': BUCKET,
  'lost bucket answers': BUCKET,
  promote: null,
  archive: 'a drill makes no backup of real servers',
};

/** Options of a drill plan's load that only the simulator's clients support. */
const SIMULATED_ONLY = ['newAccounts', 'spread', 'readBacks', 'batchMs', 'imports', 'old'] as const;

/**
 * Returns the reasons why a drill plan can't run on real processes, or none if it can. Unsupported
 * parts of a plan are refused, never skipped.
 */
export function whyNotLive(plan: RunPlan): string[] {
  const { durationMs, cores, load, faults } = plan;
  const problems: string[] = [];
  if (!isPlacedAsNew(plan))
    problems.push(
      "a live drill starts a new cluster, which can't reproduce this placement of units; write the plan out with 'drill run --plan', and delete its topology.layout",
    );
  if (durationMs > DURATION_MS_MAX)
    problems.push(
      `it would take ${Math.round(durationMs / 60_000)} minutes; at most 60 are allowed`,
    );
  if (load.shape !== 'steady') problems.push(`load of the shape '${load.shape}' is simulated only`);
  if (load.surge !== undefined) problems.push('load with a surge is simulated only');
  const simulated = SIMULATED_ONLY.filter((part) => (load[part] ?? 0) > 0);
  if (simulated.length > 0) problems.push(`load with ${simulated.join(', ')} is simulated only`);
  if (load.patienceMs !== undefined)
    problems.push('clients with shorter timeouts are simulated only');
  if (cores !== undefined)
    problems.push(`"cores" is simulated only, because real processes use this machine's cores`);
  faults.forEach(({ what }, i) => {
    const why = whyNot(what);
    if (why !== null) problems.push(`faults[${i}] (${what.kind}): ${why}`);
  });
  return problems;
}

function isPlacedAsNew(plan: RunPlan): boolean {
  const topology = unplaced(plan.topology);
  const [planned, fresh] = [initialTopology(plan), initialTopology({ ...plan, topology })];
  const place = (of: Topology, unit: number): string =>
    `${preferredLeader(of, unit)} of ${holdersOf(of, unit)
      .toSorted((a, b) => a - b)
      .join()}`;
  return unitsUpTo(plan.units).every((unit) => place(planned, unit) === place(fresh, unit));
}

function whyNot(what: Fault): string | null {
  if (what.kind === 'crash' && what.books !== undefined)
    return 'a drill cannot control when a commit of real books ends';
  if (what.kind === 'promote' && (what.whenAloneMs ?? Infinity) < WHEN_ALONE_MS_MIN)
    return "'promote --when-alone' waits at least 5 s, so the run must be longer";
  if (isAdminOp(what))
    return "a live drill cannot change the layout; 'evenkeel bench rooms' does that on real servers";
  return NOT_LIVE[what.kind];
}
