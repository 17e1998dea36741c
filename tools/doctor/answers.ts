import type { Answer, Visit } from '../../server/node/process/visit.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';

/** Gives what the servers of this cluster have answered, once for each. */
export function answersOf({ clusterId }: ServerConfig, visits: readonly Visit[]): Answer[] {
  const answers = visits.flatMap(({ users }) =>
    'topology' in users && users.topology.clusterId === clusterId ? [users] : [],
  );
  return [...new Map(answers.map((answer) => [answer.topology.serverId, answer])).values()];
}
