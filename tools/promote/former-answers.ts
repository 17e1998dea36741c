import type { NamedServer } from '../../server/node/process/members.ts';
import { visit } from '../../server/node/process/visit.ts';
import type { ServerTls } from '../../server/system/tls/server-tls.ts';

/**
 * Gives the address at which a server of this cluster still answers, or null. A port that takes
 * connections counts, since its process may only be slow, unless another cluster is found there.
 * `self` and `tls` are those of the stopped server that asks.
 */
export async function whereFormerAnswers(
  server: NamedServer,
  clusterId: string,
  self: number,
  tls: ServerTls | null,
): Promise<string | null> {
  const { users, peers } = await visit(server, self, tls);
  if ('topology' in users) return users.topology.clusterId === clusterId ? server.address : null;
  if (users.kind === 'refused') return server.address;
  return peers === null ? server.peerAddress : null;
}
