import type { GetTopologyResponse } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { EvenkeelError } from '../../core/error.ts';
import { withReconnect } from '../../system/net/reconnect.ts';

/** Asks the server at this address for its view. */
export type AskTopology = (address: string) => Promise<GetTopologyResponse>;

/**
 * Throws `no_room` if the disk of server `to` can't take the books of a unit, and `server_silent` if
 * that server doesn't say. The size is that of the first copy to tell one, for the server that the
 * unit leaves may be dead.
 */
export async function assertFreeSpace(
  own: GetTopologyResponse,
  ask: AskTopology,
  unit: number,
  to: number,
): Promise<void> {
  const viewOf = async (server: number) => {
    if (server === own.serverId) return own;
    const address = own.servers.find(({ id }) => id === server)?.address;
    if (address === undefined) throw new Error('its address is not known here yet');
    return withReconnect(() => ask(address));
  };
  const unitIn = ({ units }: GetTopologyResponse) => units.find(({ id }) => id === unit);
  const target = await viewOf(to).catch((cause: Error) => {
    const text = `server_silent: server ${to} does not report its free space (${cause.message}); start it, or choose another`;
    throw new EvenkeelError('server_silent', text, { cause });
  });
  // A keeper has the books already.
  if (unitIn(target)?.hasCopy === true) return;
  const sizes = (unitIn(own)?.placement?.servers ?? []).map(async (server) => {
    const copy = unitIn(await viewOf(server));
    if (copy?.hasCopy !== true) throw new Error(`server ${server} has no replica`);
    return copy.booksBytes;
  });
  const booksBytes = await Promise.any(sizes).catch((cause: unknown) => {
    const text = `no server with a replica of unit ${unit} reports the size of its books`;
    throw new EvenkeelError('unavailable', text, { cause });
  });
  if (target.roomBytes >= booksBytes) return;
  const text = `no_room: server ${to} has ${target.roomBytes} bytes free beyond its reserve, and the books of unit ${unit} take ${booksBytes}; free some space, or choose another server`;
  throw new EvenkeelError('no_room', text);
}
