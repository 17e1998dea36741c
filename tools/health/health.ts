import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { type Answer, topologiesOf } from './answers.ts';
import { expiredTexts } from './certificates.ts';
import { standstillTexts } from './standstill.ts';

const LOOKS_MAX = 4;
const LOOK_PAUSE_MS = 300;

/**
 * Asks again while all servers answer and one of them knows no leader. A healthy cluster hands units
 * over by itself, to spread them, and for that moment nobody leads. A script must not take that for
 * a fault. A silent server is one anyway, and would make each look slow.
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

/** A copy that is just being opened, or is about to be deleted, need not hear a leader. */
export function lastingCopies({ serverId, units, keepers }: Topology): TopologyUnit[] {
  return units.filter(({ hasCopy, placement, role }) => {
    if (placement === undefined) return hasCopy;
    return role !== 'none' && [...placement.servers, ...keepers].includes(serverId);
  });
}

/** A server without units shows that it is cut off by the registry alone. */
export function isAdrift(topology: Topology): boolean {
  return topology.registryLeaderServerId === 0 && lastingCopies(topology).length === 0;
}

function lacksLeader(topology: Topology): boolean {
  return (
    isAdrift(topology) || lastingCopies(topology).some(({ leaderServerId }) => leaderServerId === 0)
  );
}
