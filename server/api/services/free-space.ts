import type { GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { EvenkeelError } from '../../core/error.ts';
import { without } from '../../core/placement/lists.ts';
import type { LayoutSummary } from '../../core/placement/request.ts';
import { withReconnect } from '../../system/net/reconnect.ts';

/** Calls GetTopology on the server at this address. */
export type FetchTopology = (address: string) => Promise<GetTopologyResponse>;

type Unit = GetTopologyResponse['units'][number];
type ViewOf = (server: number) => Promise<GetTopologyResponse>;

/**
 * Checks, before replicas are moved or added, that each receiving server has disk space for the
 * databases that it has yet to fetch. Throws `no_room` if not, or `server_silent` if it doesn't
 * answer. Replicas that leave a server don't count as free space, because they may go last.
 */
export async function assertFreeSpace(
  local: GetTopologyResponse,
  ask: FetchTopology,
  { moves, keepers }: LayoutSummary,
): Promise<void> {
  const viewOf = viewsBy(local, ask);
  // A unit without a placement is on all servers already.
  const placed = local.units.filter(({ placement }) => placement !== undefined);
  const gaining = new Set([
    ...moves.flatMap(({ from, to }) => (from.length === 0 ? [] : without(to, from))),
    ...(placed.length === 0 ? [] : without(keepers, local.keepers)),
  ]);
  const aimOf = ({ id, placement }: Unit) =>
    moves.find(({ unit }) => unit === id)?.to ?? [...placement!.servers, ...placement!.goal];
  for (const server of gaining) {
    const units = placed.filter((unit) => keepers.includes(server) || aimOf(unit).includes(server));
    await assertFits(viewOf, server, units);
  }
}

async function assertFits(viewOf: ViewOf, server: number, units: readonly Unit[]): Promise<void> {
  const target = await viewOf(server).catch((cause: Error) => {
    const text = `server_silent: server ${server} does not report its free space (${cause.message}); start it, or choose another`;
    throw new EvenkeelError('server_silent', text, { cause });
  });
  const coming = units.filter(({ id }) => replicaIn(target, id) === undefined);
  const sizes = await Promise.all(coming.map((unit) => booksBytesOf(viewOf, unit)));
  const booksBytes = sizes.reduce((sum, bytes) => sum + bytes, 0n);
  if (target.roomBytes >= booksBytes) return;
  const names = `${coming.length === 1 ? 'unit' : 'units'} ${coming.map(({ id }) => id).join(', ')}`;
  const text = `no_room: server ${server} has ${target.roomBytes} bytes free beyond its reserve, and the books of ${names} take ${booksBytes}; free some space, or choose another server`;
  throw new EvenkeelError('no_room', text);
}

/**
 * Returns the size of a unit's books from the first complete replica that answers, because the
 * server that the unit leaves may be dead.
 */
function booksBytesOf(viewOf: ViewOf, { id, placement }: Unit): Promise<bigint> {
  const { before, servers } = placement!;
  const sizes = (before.length > 0 ? before : servers).map(async (server) => {
    const replica = replicaIn(await viewOf(server), id);
    if (replica === undefined) throw new Error(`server ${server} has no replica`);
    return replica.booksBytes;
  });
  return Promise.any(sizes).catch((cause: unknown) => {
    const text = `no server with a replica of unit ${id} reports the size of its books`;
    throw new EvenkeelError('unavailable', text, { cause });
  });
}

/**
 * Returns a server's replica of the unit, or undefined if it has none or is still fetching its
 * snapshot.
 */
function replicaIn({ units }: GetTopologyResponse, unit: number): Unit | undefined {
  return units.find(({ id, hasCopy, snapshot }) => id === unit && hasCopy && !snapshot);
}

/** Returns a function that fetches a server's view of the topology, at most once per server. */
function viewsBy(local: GetTopologyResponse, ask: FetchTopology): ViewOf {
  const views = new Map([[local.serverId, Promise.resolve(local)]]);
  return async (server) => {
    const address = local.servers.find(({ id }) => id === server)?.address;
    if (address === undefined) throw new Error('its address is not known here yet');
    const view = views.get(server) ?? withReconnect(() => ask(address));
    views.set(server, view);
    return view;
  };
}
