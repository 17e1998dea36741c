import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import { registryViewOf, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import { asList } from '../options/list.ts';
import { type ChangeFlags, MOVE_TIMEOUT_SECONDS, parseServerId, withChange } from './change.ts';
import { type ConnectionFlags, withClient, withConnection } from './connect.ts';
import { register as readmit } from './member-readmit.ts';
import { register as replace } from './member-replace.ts';
import { register as setAddress } from './member-set-address.ts';
import { checkAllKnowCertNames, replicaSummary, unitsBehind } from './new-member.ts';
import { NEW_POLICY_ADVICE } from './policy-advice.ts';
import { queryServer } from './query-servers.ts';
import { isSettledIn, unitsLeft, watchCluster } from './watch-cluster.ts';

const UNTIL = 'every unit has made the change';
const ADDRESS_LISTS =
  "Prometheus's targets and the addresses of applications and jobs: see docs/operate/change.md#adding-and-removing-servers";

interface AddFlags extends ChangeFlags {
  readonly zone: string;
  readonly address: string;
  readonly peerAddress: string;
  readonly certName?: string;
}

interface RemoveFlags extends ChangeFlags {
  readonly acceptRisk?: true;
}

export function register(program: Command): void {
  const member = program.command('member');
  withChange(
    member
      .command('add <id>')
      .requiredOption('--zone <name>', "the server's zone")
      .requiredOption('--address <host:port>', 'the address for clients')
      .requiredOption('--peer-address <host:port>', 'the address for other servers')
      .option(
        '--cert-name <name>',
        'the name in the certificate of the new server (default: the host of --peer-address)',
      ),
    UNTIL,
    MOVE_TIMEOUT_SECONDS,
  ).action((id: string, flags: AddFlags) => withClient(flags, (client) => add(client, id, flags)));
  withChange(
    member
      .command('remove <ids...>')
      .option(
        '--accept-risk',
        'remove them even if the loss of one zone could then stop the cluster',
      ),
    UNTIL,
    MOVE_TIMEOUT_SECONDS,
  ).action((ids: string[], flags: RemoveFlags) =>
    withClient(flags, (client) => remove(client, ids, flags)),
  );
  replace(member);
  setAddress(member);
  readmit(member);
  withConnection(asList(member.command('list'))).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => list(client, flags)),
  );
}

async function add(client: EvenkeelClient, idText: string, flags: AddFlags): Promise<void> {
  const id = parseServerId('id', idText);
  const { zone, address, peerAddress, certName } = flags;
  if (certName !== undefined) await checkAllKnowCertNames(client, flags);
  await client.addServer({ id, zone, address, peerAddress, certName });
  const { voting, standsByIn, text } = await awaitAddition(client, id, flags);
  printOut(flags, { added: id, zone, voting, standsByIn, serverId: id }, text);
  console.error(`add server ${id} to ${ADDRESS_LISTS}`);
  console.error(NEW_POLICY_ADVICE);
}

/**
 * Waits until a newly added server has caught up, unless `--background` is set, and returns a
 * summary of its replicas.
 */
export async function awaitAddition(
  client: EvenkeelClient,
  id: number,
  flags: ChangeFlags,
): Promise<{ voting: boolean; standsByIn: number; text: string }> {
  const state = await watchCluster(client, flags, `server ${id} catches up`, (now) =>
    unitsBehind(now, id),
  );
  const { facts, text } = replicaSummary(state, id);
  return { ...facts, text: `server ${id} is a member${text}` };
}

async function remove(
  client: EvenkeelClient,
  idTexts: readonly string[],
  flags: RemoveFlags,
): Promise<void> {
  const ids = idTexts.map((text) => parseServerId('id', text));
  await client.removeServers(ids, { acceptRisk: flags.acceptRisk === true });
  printOut(flags, { removed: ids, serverIds: ids }, await awaitRemoval(client, ids, flags));
  console.error(`take server ${ids.join(', ')} out of ${ADDRESS_LISTS}`);
}

/**
 * Waits until no unit depends on the removed servers, unless `--background` is set, and returns a
 * line that says when they may be stopped.
 */
export async function awaitRemoval(
  client: EvenkeelClient,
  ids: readonly number[],
  flags: ChangeFlags,
): Promise<string> {
  const who = `server ${ids.join(', ')}`;
  const last = await watchCluster(client, flags, `${who} leaves`, (state) =>
    unitsLeft(state, 'still use it, or are waiting for its replacement', (unit) => {
      const { latest, holders, isPlaced } = unit;
      if (latest === undefined || (isPlaced && !isSettledIn(state, unit))) return true;
      const named = [...latest.voters, ...latest.learners, ...(isPlaced ? holders : [])];
      return named.some((id) => ids.includes(id));
    }),
  );
  const when = last === null ? " once 'evenkeel unit list' shows it in no unit" : '';
  return `${who} has been removed: stop it${when}, and keep its id unused`;
}

async function list(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const first = await client.topology();
  // A server knows only its own units' voters, so query all servers unless it has every unit.
  const others = first.units.every(({ hasCopy }) => hasCopy) ? [] : first.servers;
  const results = await Promise.all(others.map(({ address }) => queryServer(address, flags)));
  const views = [first, ...topologiesOf(results)];
  const units = unitPlacements(views).flatMap(({ latest }) => latest ?? []);
  const members = registryViewOf(views).servers.map((server) => ({
    ...server,
    votesIn: units.filter(
      ({ voters, standbys }) => voters.includes(server.id) && !standbys.includes(server.id),
    ).length,
    standsByIn: units.filter(({ standbys }) => standbys.includes(server.id)).length,
    learnsIn: units.filter(({ learners }) => learners.includes(server.id)).length,
  }));
  if (flags.json) {
    for (const member of members) console.log(toJson(member));
    return;
  }
  const rows = members.map(({ id, zone, address, peerAddress, votesIn, standsByIn, learnsIn }) => [
    `${id}`,
    zone,
    address,
    peerAddress,
    `${votesIn}`,
    `${standsByIn}`,
    `${learnsIn}`,
  ]);
  console.log(
    table([
      ['id', 'zone', 'address', 'peer address', 'votes in', 'stands by in', 'learns in'],
      ...rows,
    ]),
  );
}
