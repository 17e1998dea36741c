import { z } from 'zod';
import { CITY_CHARS_MAX, LEADER_WEIGHT_MAX } from '../../server/core/limits.ts';
import { ZONE_NAME } from '../../server/core/topology.ts';

export const SHARE = z.number().min(0).max(1, 'a share goes from 0 to 1, so write 0.99 for 99 %');
const TIMES = z.number().min(1).max(1_000_000);

const TARGET = z.union(
  [
    z.strictObject({ server: z.int().min(1) }),
    z.strictObject({ zone: z.string() }),
    z.strictObject({ city: z.string() }),
    z.strictObject({ leaderOf: z.int().min(0) }),
    // Rank 0 is the server that leads most units, rank 1 the one that leads second most, and so on.
    z.strictObject({ rank: z.int().min(0) }),
  ],
  { error: 'a target is one of { server }, { zone }, { city }, { leaderOf } or { rank }' },
);

// Faults may overlap. Delays and clock errors add up, slowness multiplies, shares are independent
// chances, and the narrowest bandwidth counts. A server stays down, paused or partitioned until the
// last fault that makes it so has ended.

const AT = { at: TARGET };
/** A link is hit both ways if nothing else is said. */
const LINK = { from: TARGET, to: TARGET, oneWay: z.boolean().optional() };

const PROCESSES = [
  // The power fails. Unsynced sectors are kept, lost or torn, and a commit of the books that is under
  // way is lost or kept whole. The server starts again when the fault ends.
  fault('crash', { ...AT, books: z.enum(['lost', 'kept']).optional() }),
  // SIGTERM: the server hands over its units and exits.
  fault('stop', AT),
  // The machine stands still, and then everything that has come due happens at once.
  // A machine that swallows takes no connections either, and the clients that had one to it start
  // anew.
  fault('pause', { ...AT, swallows: z.literal(true).optional() }),
  fault('slow cpu', { ...AT, times: TIMES }),
  // The disk is lost. When the fault ends, operators replace the server with a new one in its zone.
  fault('wipe', AT),
  // The server stops, and starts as the next or the previous release. A plan with an upgrade begins
  // with the older release, which is this code limited to what that release supports.
  fault('upgrade', AT),
  fault('downgrade', AT),
] as const;

const LINKS = [
  // Messages are dropped, also those in flight. Afterwards both sides reconnect.
  fault('cut', LINK),
  // Nobody closes the ends of such a connection: after the cut heals they must find out by
  // themselves.
  fault('half-open', LINK),
  fault('delay', {
    ...LINK,
    ms: z.number().min(0).max(60_000),
    jitterMs: z.number().min(0).max(60_000),
  }),
  // This share of packets is lost and retransmitted as TCP would. Six losses in a row break the connection.
  fault('loss', { ...LINK, share: SHARE }),
  // This share of frames arrives twice, or is overtaken by later ones.
  fault('duplicate', { ...LINK, share: SHARE }),
  fault('reorder', { ...LINK, share: SHARE }),
  // What is sent waits until the fault ends, and then comes at once.
  fault('clog', LINK),
  fault('bandwidth', { ...LINK, bytesPerMs: z.number().min(1) }),
] as const;

const DISKS = [
  fault('slow disk', { ...AT, times: TIMES }),
  // No operation completes until the fault ends.
  fault('stalled disk', AT),
  // Less than half of the reserve is left.
  fault('full disk', AT),
  // The next sync fails and the process exits. What the sync covered reads back, but is not durable.
  fault('failed sync', AT),
  // Syncs succeed and make nothing durable.
  fault('lying disk', AT),
  // This many bits of the log flip, in at most one copy of the votes.
  fault('bit rot', { ...AT, places: z.int().min(1).max(1_000) }),
  // The next write to the log is acknowledged, but never happens or lands in another block.
  fault('lost write', AT),
  fault('misdirected write', AT),
  // So many pages of the books' files, or one, are flipped, zeroed, cut off, stale or misplaced.
  fault('corrupt books', { ...AT, pages: z.int().min(1).max(1_000).optional() }),
  // A page of any file of the log is flipped, zeroed, cut off, stale or overwritten by another.
  fault('corrupt log', AT),
  // Each commit of the books takes longer.
  fault('slow books', { ...AT, times: TIMES }),
] as const;

const CLOCKS = [
  // The wall clock is off, and the monotonic one is not.
  fault('clock jump', { ...AT, ms: z.number().min(-86_400_000).max(86_400_000) }),
  // All clocks of the server run fast or slow, and its ticks with them.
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

/** An operator drains the zone, and restores it when the fault ends. */
const OPERATORS = [fault('drain', ZONE)] as const;

/** An operator asks for an order until it is taken or its time is over. What was taken stays. */
const ORDERS = [
  fault('add zone', { zone: NEW_ZONE, city: CITY.optional(), ...WEIGHT }),
  fault('remove zone', ZONE),
  fault('weight', { ...ZONE, ...WEIGHT }),
  fault('add server', ZONE),
  // The server that came last to the zone goes.
  fault('remove server', ZONE),
  // The copy at this place of the list goes to any server that may take it; place 0 leads. Without
  // a unit each one moves.
  fault('move', {
    unit: UNIT.optional(),
    place: z.int().min(0).max(4),
    andBack: z.literal(true).optional(),
  }),
  fault('balance', { copies: COPIES.optional() }),
  fault('limit', { unit: UNIT, zones: z.array(z.string()) }),
  // The server becomes a keeper, in place of another if there are two, or stops being one.
  fault('keeper', SERVER),
  fault('survive', { survives: z.enum(['zone', 'city']), arbiter: z.literal(true).optional() }),
] as const;

/** These need a plan with an arbiter, and meet the calls that some servers make to its bucket. */
const BUCKET = [
  fault('bucket away', AT),
  // Each way takes up to this much longer, so that a call may take effect after later ones.
  fault('slow bucket', { ...AT, ms: z.number().min(0).max(60_000) }),
  // This share of calls takes effect, and the caller gets an error.
  fault('lost bucket answers', { ...AT, share: SHARE }),
] as const;

/**
 * Operators stop the server of the far city that holds all units, promote it and start the successor,
 * as if no other server had answered. After a refusal they start the server as it was.
 */
const PROMOTE = fault('promote', {
  // The server ends by a power cut, not in order.
  crash: z.literal(true).optional(),
  // As `promote --when-alone`: while the fault lasts, it waits until the server was alone for so long.
  whenAloneMs: z.number().min(1).optional(),
  // As `promote --accept-loss`.
  acceptLoss: z.literal(true).optional(),
});

/**
 * Operators take a cut from the units' holders and make its base. Later they ask for its horizon, until
 * it is taken or the fault ends.
 */
const ARCHIVE = fault('archive', {
  // They wait so long between the base and the horizon.
  ageMs: z.number().min(0).max(60_000),
  // Ids are retired whose time lies so far before the horizon. Without this it is as `--keep-ids`.
  retireMs: z.int().min(0).max(60_000).optional(),
  // A new rule keeps the rows of the accounts with these ids.
  keep: z.strictObject({ from: z.uint32(), to: z.uint32() }).optional(),
});

/**
 * Everything that can go wrong in a run. docs/operate/drills.md shows how to write a fault into a
 * plan, and docs/internals/simulator.md how to add a kind.
 */
export const FAULT = z.discriminatedUnion('kind', [
  ...PROCESSES,
  ...LINKS,
  ...DISKS,
  ...CLOCKS,
  ...OPERATORS,
  ...ORDERS,
  ...BUCKET,
  PROMOTE,
  ARCHIVE,
]);

export type Fault = Readonly<z.infer<typeof FAULT>>;
export type FaultKind = Fault['kind'];
/** Whom a fault meets is looked up when it begins, for then it shows who leads. */
export type Target = Readonly<z.infer<typeof TARGET>>;
export type Direction = Pick<Extract<Fault, { kind: 'cut' }>, 'from' | 'to' | 'oneWay'>;
export type BooksInFlight = NonNullable<Extract<Fault, { kind: 'crash' }>['books']>;

export const FAULT_KINDS: readonly string[] = FAULT.options.map(
  ({ shape }) => shape.kind.values.values().next().value!,
);

/** An order changes the zones, the servers, where units live, or what commits rest on. */
export type Order = Readonly<z.infer<(typeof ORDERS)[number]>>;

export type Promote = Extract<Fault, { kind: 'promote' }>;

export type Archive = Extract<Fault, { kind: 'archive' }>;

export function needsArbiter(what: Fault): boolean {
  if (what.kind === 'promote') return what.whenAloneMs !== undefined || what.acceptLoss === true;
  if (what.kind === 'survive') return what.arbiter === true;
  return BUCKET.some(({ shape }) => shape.kind.safeParse(what.kind).success);
}

export function isOrder(what: Fault): what is Order {
  return ORDERS.some(({ shape }) => shape.kind.safeParse(what.kind).success);
}

function fault<Kind extends string, Fields extends z.core.$ZodLooseShape>(
  kind: Kind,
  fields: Fields,
) {
  return z.strictObject({ kind: z.literal(kind), ...fields });
}
