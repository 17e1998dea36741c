import type { PortInspection, ServerFacts } from '../../server/node/process/inspect-server.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';

/**
 * Returns the topology responses of the probed servers that belong to this cluster, one per server.
 */
export function responsesOf(
  { clusterId }: ServerConfig,
  visits: readonly PortInspection[],
): ServerFacts[] {
  const answers = visits.flatMap(({ users }) =>
    'topology' in users && users.topology.clusterId === clusterId ? [users] : [],
  );
  return [...new Map(answers.map((answer) => [answer.topology.serverId, answer])).values()];
}
