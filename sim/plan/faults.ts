import { z } from 'zod';
import { LEADER_WEIGHT_MAX } from '../../server/core/limits.ts';

export const SHARE = z.number().min(0).max(1);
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

const AT = { at: TARGET };
/** A link is hit both ways if nothing else is said. */
const LINK = { from: TARGET, to: TARGET, oneWay: z.boolean().optional() };

const PROCESSES = [
  // A commit of the books that is under way when the power goes is lost or kept.
  fault('crash', { ...AT, books: z.enum(['lost', 'kept']).optional() }),
  fault('stop', AT),
  // A machine that swallows takes no connections either, and the clients that had one to it start
  // anew.
  fault('pause', { ...AT, swallows: z.literal(true).optional() }),
  fault('slow cpu', { ...AT, times: TIMES }),
  fault('wipe', AT),
  fault('upgrade', AT),
  fault('downgrade', AT),
] as const;

const LINKS = [
  fault('cut', LINK),
  // Nobody closes the ends of such a connection: after the cut heals they must find out by
  // themselves.
  fault('half-open', LINK),
  fault('delay', {
    ...LINK,
    ms: z.number().min(0).max(60_000),
    jitterMs: z.number().min(0).max(60_000),
  }),
  fault('loss', { ...LINK, share: SHARE }),
  fault('duplicate', { ...LINK, share: SHARE }),
  fault('reorder', { ...LINK, share: SHARE }),
  // What is sent waits until the fault ends, and then comes at once.
  fault('clog', LINK),
  fault('bandwidth', { ...LINK, bytesPerMs: z.number().min(1) }),
] as const;

const DISKS = [
  fault('slow disk', { ...AT, times: TIMES }),
  fault('stalled disk', AT),
  fault('full disk', AT),
  fault('failed sync', AT),
  fault('lying disk', AT),
  fault('bit rot', { ...AT, places: z.int().min(1).max(1_000) }),
  fault('lost write', AT),
  fault('misdirected write', AT),
  fault('slow books', { ...AT, times: TIMES }),
] as const;

const CLOCKS = [
  fault('clock jump', { ...AT, ms: z.number().min(-86_400_000).max(86_400_000) }),
  fault('clock drift', { ...AT, ppm: z.number().min(-900_000).max(9_000_000) }),
] as const;

const ZONE = { zone: z.string() };
const UNIT = z.int().min(1);
const SERVER = { server: z.int().min(1) };
const WEIGHT = { leaderWeight: z.int().min(0).max(LEADER_WEIGHT_MAX) };
export const COPIES = z.literal([3, 5]);

const OPERATORS = [fault('drain', ZONE)] as const;

/** An operator asks for an order until it is taken or its time is over. What was taken stays. */
const ORDERS = [
  fault('add zone', { ...ZONE, ...WEIGHT }),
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
  // The server takes the place of one of the two that keep all units.
  fault('keeper', SERVER),
  fault('survive', { survives: z.enum(['zone', 'city']) }),
] as const;

/**
 * Everything that can go wrong in a run. docs/operate/drills.md explains each kind, docs/internals/simulator.md tells
 * how to add one.
 */
export const FAULT = z.discriminatedUnion('kind', [
  ...PROCESSES,
  ...LINKS,
  ...DISKS,
  ...CLOCKS,
  ...OPERATORS,
  ...ORDERS,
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

export function isOrder(what: Fault): what is Order {
  return ORDERS.some(({ shape }) => shape.kind.safeParse(what.kind).success);
}

function fault<Kind extends string, Fields extends z.core.$ZodLooseShape>(
  kind: Kind,
  fields: Fields,
) {
  return z.strictObject({ kind: z.literal(kind), ...fields });
}
