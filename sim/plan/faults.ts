// The schemas of all faults and administrative commands that a plan can contain.

import { z } from 'zod';
import { CITY_CHARS_MAX, LEADER_WEIGHT_MAX } from '../../server/core/limits.ts';
import { ZONE_NAME } from '../../server/core/topology.ts';

/** Schema of a fraction from 0 to 1. */
export const SHARE = z.number().min(0).max(1, 'a share goes from 0 to 1, so write 0.99 for 99 %');
const FACTOR = z.number().min(1).max(1_000_000);

const TARGET = z.union(
  [
    z.strictObject({ server: z.int().min(1) }),
    z.strictObject({ zone: z.string() }),
    z.strictObject({ city: z.string() }),
    z.strictObject({ leaderOf: z.int().min(0) }),
    // Rank 0 is the server that leads the most units, rank 1 the next, and so on.
    z.strictObject({ rank: z.int().min(0) }),
  ],
  { error: 'a target is one of { server }, { zone }, { city }, { leaderOf } or { rank }' },
);

// Faults may overlap. Delays and clock errors add up, slowdowns multiply, shares are independent
// probabilities, and the lowest bandwidth applies. A server stays down, paused or partitioned until
// the last fault that causes it has ended.

const AT = { at: TARGET };
const SNAPSHOT = { ...AT, afterMs: z.number().min(0) };
/** Fields of a network fault. It affects both directions unless `oneWay` is true. */
const LINK = { from: TARGET, to: TARGET, oneWay: z.boolean().optional() };

const PROCESSES = [
  // A power cut. Unsynced sectors are kept, lost or torn, and an SQLite commit in progress is lost
  // or kept whole, as `books` says. The server restarts when the fault ends.
  fault('crash', { ...AT, books: z.enum(['lost', 'kept']).optional() }),
  // SIGTERM: the server hands over its units and exits.
  fault('stop', AT),
  // The machine freezes, and afterwards handles everything overdue at once. With `swallows`,
  // connection attempts get no response, and the clients that were connected to it restart.
  fault('pause', { ...AT, swallows: z.literal(true).optional() }),
  // Each DNS lookup takes `ms`. A running process knows its peers' addresses, so only one that starts
  // is affected: it can't connect to a peer, and no client can connect to it, for that time.
  fault('slow lookup', { ...AT, ms: z.number().min(0).max(60_000) }),
  fault('slow cpu', { ...AT, times: FACTOR }),
  // The disk is lost. When the fault ends, operators replace the server with a new one in its zone.
  fault('wipe', AT),
  // A snapshot of the server's volume is taken when the fault starts. `afterMs` later the power is
  // cut, and when the fault ends the server starts on the snapshot. If it is refused, it is replaced.
  fault('restore', SNAPSHOT),
  // The same snapshot is booted `afterMs` later as a second machine, until the fault ends.
  fault('clone', SNAPSHOT),
  // The server stops, and restarts as the newer or the older release. A plan with an upgrade starts
  // with the older release, which is this code limited to what that release supports.
  fault('upgrade', AT),
  fault('downgrade', AT),
] as const;

const LINKS = [
  // A network partition. Messages are dropped, including those in flight. Afterwards both sides
  // reconnect.
  fault('cut', LINK),
  // Like `cut`, but nothing reconnects when it ends: the servers must notice by themselves.
  fault('half-open', LINK),
  fault('delay', {
    ...LINK,
    ms: z.number().min(0).max(60_000),
    jitterMs: z.number().min(0).max(60_000),
  }),
  // The share of packets is lost, and retransmitted as by TCP. Repeated losses of one packet break
  // the connection.
  fault('loss', { ...LINK, share: SHARE }),
  // The share of frames arrives twice (`duplicate`), or is overtaken by later ones (`reorder`).
  fault('duplicate', { ...LINK, share: SHARE }),
  fault('reorder', { ...LINK, share: SHARE }),
  // Messages are held back until the fault ends, and then arrive at once.
  fault('clog', LINK),
  fault('bandwidth', { ...LINK, bytesPerMs: z.number().min(1) }),
] as const;

const DISKS = [
  fault('slow disk', { ...AT, times: FACTOR }),
  // No operation completes until the fault ends.
  fault('stalled disk', AT),
  // Free space drops to less than half of the server's reserve.
  fault('full disk', AT),
  // The next sync fails and the process exits. The data that it covered is readable, but not
  // durable.
  fault('failed sync', AT),
  // Syncs succeed without making anything durable.
  fault('lying disk', AT),
  // Flips `places` bits in the log's files, and in at most one of the stored copies of the votes.
  fault('bit rot', { ...AT, places: z.int().min(1).max(1_000) }),
  // The next write to the log is acknowledged, but is dropped or lands in another block.
  fault('lost write', AT),
  fault('misdirected write', AT),
  // Damages `pages` pages (default 1) of the SQLite files: flipped, zeroed, cut off, stale or
  // misplaced.
  fault('corrupt books', { ...AT, pages: z.int().min(1).max(1_000).optional() }),
  // A page of any file of the log is flipped, zeroed, cut off, stale or overwritten by another.
  fault('corrupt log', AT),
  // Each commit to the SQLite books takes `times` as long.
  fault('slow books', { ...AT, times: FACTOR }),
] as const;

/** Largest error of a wall clock: 50 years, which keeps a simulated clock after 1970. */
const CLOCK_ERROR_MS_MAX = 50 * 365 * 86_400_000;

const CLOCKS = [
  // The wall clock is off by `ms`. The monotonic clock is not affected. Together with a crash, the
  // server starts with that clock.
  fault('clock jump', { ...AT, ms: z.number().min(-CLOCK_ERROR_MS_MAX).max(CLOCK_ERROR_MS_MAX) }),
  // All clocks of the server, and with them its ticks, run fast or slow.
  fault('clock drift', { ...AT, ppm: z.number().min(-900_000).max(9_000_000) }),
] as const;

const ZONE = { zone: z.string() };
export const NEW_ZONE = z
  .string()
  .regex(ZONE_NAME, 'must be a-z, 0-9 and -, and begin with a letter');
export const CITY = z.string().trim().min(1).max(CITY_CHARS_MAX);
const UNIT = z.int().min(1);
const SERVER = { server: z.int().min(1) };
export const WEIGHT = { leaderWeight: z.int().min(0).max(LEADER_WEIGHT_MAX) };
export const COPIES = z.literal([3, 5]);

/**
 * Schema of the `drain` fault: an operator moves all leaders out of a zone, and restores the zone
 * when the fault ends.
 */
const OPERATORS = [fault('drain', ZONE)] as const;

/**
 * Schemas of the administrative commands. An operator retries each until it is accepted or its time
 * in the plan is over. An accepted change is permanent.
 */
const ADMIN_OPS = [
  fault('add zone', { zone: NEW_ZONE, city: CITY.optional(), ...WEIGHT }),
  fault('remove zone', ZONE),
  fault('weight', { ...ZONE, ...WEIGHT }),
  fault('add server', ZONE),
  // Removes the server that joined the zone last.
  fault('remove server', ZONE),
  // Moves the replica at index `place` of the unit's server list (0 is the leader) to any server
  // that may take it. Without `unit`, all units move.
  fault('move', {
    unit: UNIT.optional(),
    place: z.int().min(0).max(4),
    andBack: z.literal(true).optional(),
  }),
  fault('balance', { copies: COPIES.optional() }),
  fault('limit', { unit: UNIT, zones: z.array(z.string()) }),
  // Toggles whether the server holds all units (full replica). If 2 others do already, it replaces
  // one.
  fault('keeper', SERVER),
  fault('survive', { survives: z.enum(['zone', 'city']), arbiter: z.literal(true).optional() }),
] as const;

/**
 * Schemas of the faults in some servers' calls to the object-store bucket that breaks ties between
 * two cities (arbiter). The plan must have one.
 */
const BUCKET = [
  fault('bucket away', AT),
  // Each direction takes up to `ms` longer, so a call may take effect after later ones.
  fault('slow bucket', { ...AT, ms: z.number().min(0).max(60_000) }),
  // The share of calls takes effect, but the caller gets an error.
  fault('lost bucket answers', { ...AT, share: SHARE }),
] as const;

/**
 * Schema of a disaster failover (promotion). Operators stop the remote city's server that holds all
 * units, and restart it as a new cluster, as if no other server had answered. If that is refused,
 * they restart the server unchanged.
 */
const PROMOTE = fault('promote', {
  // Stops the server by a power cut instead of gracefully.
  crash: z.literal(true).optional(),
  // Like `promote --when-alone`: waits, while the fault lasts, until the server has been isolated
  // for this time.
  whenAloneMs: z.number().min(1).optional(),
  // Like `promote --accept-loss`.
  acceptLoss: z.literal(true).optional(),
});

/**
 * Schema of a round of archiving. Operators make a full backup of a consistent snapshot of all
 * units. Later they ask the cluster to delete the transfers up to that snapshot, until it accepts
 * or the fault ends.
 */
const ARCHIVE = fault('archive', {
  // Wait between making the full backup and asking the cluster to delete what it covers.
  ageMs: z.number().min(0).max(60_000),
  // Transfer ids whose embedded time is this long before the snapshot are forgotten, and refused
  // from then on. If unset, acts like `--keep-ids`.
  retireMs: z.int().min(0).max(60_000).optional(),
  // Adds a retention rule: the transfers of the accounts in this range of ids are not deleted.
  keep: z.strictObject({ from: z.uint32(), to: z.uint32() }).optional(),
});

/**
 * Schema of every fault and command that can happen in a run. docs/operate/drills.md shows how to
 * write one into a plan, and docs/internals/simulator.md how to add a kind.
 */
export const FAULT = z.discriminatedUnion('kind', [
  ...PROCESSES,
  ...LINKS,
  ...DISKS,
  ...CLOCKS,
  ...OPERATORS,
  ...ADMIN_OPS,
  ...BUCKET,
  PROMOTE,
  ARCHIVE,
]);

export type Fault = Readonly<z.infer<typeof FAULT>>;
export type FaultKind = Fault['kind'];
/**
 * The servers that a fault applies to. It is resolved when the fault starts, because it may depend
 * on who leads then.
 */
export type FaultTarget = Readonly<z.infer<typeof TARGET>>;
/** The network links that a fault applies to: both directions, unless `oneWay` is true. */
export type LinkTarget = Pick<Extract<Fault, { kind: 'cut' }>, 'from' | 'to' | 'oneWay'>;
/** What a power cut does to an SQLite commit that is in progress. */
export type BooksInFlight = NonNullable<Extract<Fault, { kind: 'crash' }>['books']>;

export const FAULT_KINDS: readonly string[] = FAULT.options.map(
  ({ shape }) => shape.kind.values.values().next().value!,
);

/**
 * An administrative command that changes the zones, the servers, the placement of units, or whether
 * commits need two zones or two cities.
 */
export type AdminOp = Readonly<z.infer<(typeof ADMIN_OPS)[number]>>;

export type PromoteFault = Extract<Fault, { kind: 'promote' }>;

export type ArchiveFault = Extract<Fault, { kind: 'archive' }>;

export function needsArbiter(what: Fault): boolean {
  if (what.kind === 'promote') return what.whenAloneMs !== undefined || what.acceptLoss === true;
  if (what.kind === 'survive') return what.arbiter === true;
  return BUCKET.some(({ shape }) => shape.kind.safeParse(what.kind).success);
}

export function isAdminOp(what: Fault): what is AdminOp {
  return ADMIN_OPS.some(({ shape }) => shape.kind.safeParse(what.kind).success);
}

function fault<Kind extends string, Fields extends z.core.$ZodLooseShape>(
  kind: Kind,
  fields: Fields,
) {
  return z.strictObject({ kind: z.literal(kind), ...fields });
}
