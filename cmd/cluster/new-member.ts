import type { EvenkeelClient } from '../../client/index.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { queryServer } from './query-servers.ts';
import type { ServersFlags } from './servers-flags.ts';
import { isSettledIn, type PollState, unitsLeft } from './watch-cluster.ts';

/**
 * Call this before adding a server with a certificate name. Throws `release_too_old` if a
 * responding server runs the first release, which would register the new member without that name.
 * Adding it again would need another id, because server ids are never reused.
 */
export async function checkAllKnowCertNames(
  client: EvenkeelClient,
  flags: ServersFlags,
): Promise<void> {
  const { servers } = await client.topology();
  const answers = await Promise.all(servers.map(({ address }) => queryServer(address, flags)));
  const old = topologiesOf(answers).find((topology) => !Object.hasOwn(topology, 'program'));
  if (old === undefined) return;
  throw new FailedError(
    `release_too_old: server ${old.serverId} does not support --cert-name: upgrade it first`,
  );
}

/**
 * Returns progress text for a command that waits for the new server `id` to join, or '' once it
 * has. It has joined when it is a voter or a caught-up non-voting replica in every unit that it
 * should store.
 */
export function unitsBehind(state: PollState, id: number): string {
  const knows = ({ servers }: PollState['registry']) => servers.some((server) => server.id === id);
  if (!knows(state.registry)) return 'the registry does not list it yet';
  const view = state.views.find(({ serverId }) => serverId === id);
  // For a server that gets no unit, its own response is the only sign that it has joined.
  const getsNoUnit = state.units.every(({ holders }) => !holders.includes(id));
  const hasNotHeardFromCluster =
    view === undefined ? getsNoUnit : view.registryLeaderServerId === 0;
  if (hasNotHeardFromCluster || (getsNoUnit && !knows(view!)))
    return 'it has not heard from the cluster yet: check that it is running, and that its peer address is right';
  return unitsLeft(state, 'have not caught up on it', (unit) => {
    const { latest, holders, caughtUp, isPlaced } = unit;
    if (isPlaced)
      return holders.includes(id) && !(caughtUp.includes(id) && isSettledIn(state, unit));
    return latest?.standbys.includes(id) ? !caughtUp.includes(id) : !latest?.voters.includes(id);
  });
}

/**
 * Describes the role of the newly added server `id`, for the command's output. `voting` is whether
 * it stores any unit, and `standsByIn` is the number of units in which it is a non-voting replica.
 * `text` explains that, as a clause to append to a sentence. It is empty if the server votes in all
 * units, or if `state` is null because the command did not wait.
 */
export function replicaSummary(
  state: PollState | null,
  id: number,
): { facts: { voting: boolean; standsByIn: number }; text: string } {
  const units = state?.units ?? [];
  const standsByIn = units.filter(({ latest }) => latest?.standbys.includes(id)).length;
  const missing = units.filter(({ holders }) => !holders.includes(id)).length;
  const followsText =
    standsByIn === 0
      ? ''
      : `; in ${standsByIn} units it follows without a vote, and gets the vote when another server of its zone is removed or away`;
  const missingText =
    missing === 0
      ? ''
      : `; it holds ${units.length - missing} of ${units.length} units, and 'evenkeel unit balance --apply' moves its share of the replicas to it`;
  return { facts: { voting: missing < units.length, standsByIn }, text: followsText + missingText };
}
