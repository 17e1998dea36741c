import type { Answer, Visit } from '../../server/node/process/visit.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';

/**
 * Returns the topology responses of the probed servers that belong to this cluster, one per server.
 */
export function answersOf({ clusterId }: ServerConfig, visits: readonly Visit[]): Answer[] {
  const answers = visits.flatMap(({ users }) =>
    'topology' in users && users.topology.clusterId === clusterId ? [users] : [],
  );
  return [...new Map(answers.map((answer) => [answer.topology.serverId, answer])).values()];
}
