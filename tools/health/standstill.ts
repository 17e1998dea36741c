import type { Topology, TopologyUnit } from '../../client/index.ts';
import { majority } from '../../consensus/quorum.ts';

interface Replica extends TopologyUnit {
  readonly serverId: number;
}

/**
 * Returns a message for each reason why some units can't book anything. Empty if all units can, as
 * far as these servers know.
 */
export function standstillTexts(servers: readonly Topology[]): string[] {
  const all = servers.flatMap(({ serverId, units }) => units.map((one) => ({ ...one, serverId })));
  const byCause = new Map<string, number[]>();
  for (const [id, replicas] of Map.groupBy(all, (replica) => replica.id)) {
    const cause = causeOf(replicas);
    if (cause !== null) byCause.set(cause, [...(byCause.get(cause) ?? []), id]);
  }
  return [...byCause].map(([cause, ids]) =>
    ids.length === 1
      ? `unit ${ids[0]} books nothing: ${cause}`
      : `units ${ids.join(', ')} book nothing: ${cause}`,
  );
}

function causeOf(replicas: readonly Replica[]): string | null {
  if (replicas.every(({ leaderServerId }) => leaderServerId === 0)) return 'there is no leader';
  const [leader] = replicas
    .filter(({ role }) => role === 'leader')
    .toSorted((a, b) => b.term - a.term);
  // The leader's server did not respond, which is reported separately.
  if (leader === undefined) return null;
  if (leader.standstill !== '')
    return `${leader.standstill} at its leader, server ${leader.serverId}`;
  const voters = leader.voters.filter((server) => !leader.standbys.includes(server));
  const stuck = replicas.filter(
    ({ serverId, standstill }) => standstill !== '' && voters.includes(serverId),
  );
  // A server that did not respond counts as not working, but is no cause by itself.
  const working = replicas.filter((one) => one.standstill === '' && voters.includes(one.serverId));
  if (stuck.length === 0 || working.length >= majority(voters.length)) return null;
  const which = stuck.map(({ serverId }) => serverId).join(' and ');
  return `${stuck[0]!.standstill} at server ${which}, and the others are not a majority`;
}
