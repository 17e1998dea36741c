import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { type Answer, topologiesOf } from './answers.ts';
import { expiredTexts } from './certificates.ts';
import { standstillTexts } from './standstill.ts';

const LOOKS_MAX = 4;
const LOOK_PAUSE_MS = 300;

/**
 * Polls the servers' topologies, and retries (4 polls at most) while all respond but one knows no
 * leader. A healthy cluster transfers leadership to balance load, and that brief gap must not be
 * reported as a fault. An unresponsive server ends the polling, because it is a fault anyway and
 * makes each poll slow.
 */
export async function lookPastHandovers(
  look: () => Promise<Answer[]>,
  pauseMs = LOOK_PAUSE_MS,
): Promise<Answer[]> {
  for (let looks = 1; ; looks += 1) {
    const answers = await look();
    const views = topologiesOf(answers);
    if (looks === LOOKS_MAX || views.length < answers.length || !views.some(lacksLeader))
      return answers;
    await sleep(pauseMs);
  }
}

export function isHealthy(answers: readonly Answer[]): boolean {
  if (standstillTexts(topologiesOf(answers)).length > 0) return false;
  if (expiredTexts(topologiesOf(answers)).length > 0) return false;
  return answers.every(
    (answer) =>
      'topology' in answer &&
      answer.topology.refusedPeers.length === 0 &&
      answer.topology.auditTroubles.every(({ error }) => error === '') &&
      answer.topology.units.length > 0 &&
      answer.topology.units.every(
        ({ differsIndex, corruption }) => differsIndex === 0 && !corruption,
      ) &&
      !lacksLeader(answer.topology),
  );
}

/**
 * Returns the replicas that a server should keep, and that should thus know a leader. Those being
 * opened or about to be deleted are left out.
 */
export function lastingCopies({ serverId, units, keepers }: Topology): TopologyUnit[] {
  return units.filter(({ hasCopy, placement, role }) => {
    if (placement === undefined) return hasCopy;
    return role !== 'none' && [...placement.servers, ...keepers].includes(serverId);
  });
}

/**
 * Whether a server that holds no unit is cut off from the cluster. The only sign is that it knows
 * no leader of the cluster registry.
 */
export function isAdrift(topology: Topology): boolean {
  return topology.registryLeaderServerId === 0 && lastingCopies(topology).length === 0;
}

function lacksLeader(topology: Topology): boolean {
  return (
    isAdrift(topology) || lastingCopies(topology).some(({ leaderServerId }) => leaderServerId === 0)
  );
}
