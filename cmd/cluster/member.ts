import type { Command } from 'commander';
import type { EvenkeelClient, Topology } from '../../client/index.ts';
import { FailedError } from '../terminal/exit.ts';
import { asList } from '../terminal/list.ts';
import { parseWhole } from '../terminal/parse.ts';
import { table, toJson } from '../terminal/show.ts';
import { type Answer, ask, topologiesOf } from './ask-servers.ts';
import { type ChangeFlags, report, timeoutMs, withChange } from './change.ts';
import { type ConnectionFlags, withClient, withConnection } from './connect.ts';
import { watchCluster } from './watch-cluster.ts';

const SERVER_ID_MAX = 65_535;
/** A new server copies whole books to catch up. */
const TIMEOUT_SECONDS = '3600';
/** A server must be this near to the end of the log before it may vote. */
const CLOSE_ENTRIES = 64;
const THROUGH = 'it is through in every unit';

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
  const member = program.command('member').description('the servers of the cluster');
  withChange(
    member
      .command('add <id>')
      .description('bring in a server that was started with `join`: it catches up, then votes')
      .requiredOption('--zone <name>', 'where it is')
      .requiredOption('--address <host:port>', 'that users reach it at')
      .requiredOption('--peer-address <host:port>', 'that the other servers reach it at')
      .option(
        '--cert-name <name>',
        'that its certificate bears; by default the host of --peer-address',
      ),
    THROUGH,
    TIMEOUT_SECONDS,
  ).action((id: string, flags: AddFlags) => withClient(flags, (client) => add(client, id, flags)));
  withChange(
    member
      .command('remove <ids...>')
      .description('take servers out, for good: ids are never used again')
      .option('--accept-risk', 'also if the loss of one zone could stop the cluster from then on'),
    THROUGH,
    TIMEOUT_SECONDS,
  ).action((ids: string[], flags: RemoveFlags) =>
    withClient(flags, (client) => remove(client, ids, flags)),
  );
  withConnection(
    asList(member.command('list')).description('servers, and where each votes'),
  ).action((flags: ConnectionFlags) => withClient(flags, (client) => list(client, flags)));
}

async function add(client: EvenkeelClient, idText: string, flags: AddFlags): Promise<void> {
  const id = parseId(idText);
  const { zone, address, peerAddress, certName } = flags;
  if (certName !== undefined) await checkAllKnowCertNames(client, flags);
  await client.addServer({ id, zone, address, peerAddress, certName });
  let standsByIn = 0;
  if (flags.background !== true) {
    const { units } = await watchCluster(
      client,
      `server ${id} catches up`,
      timeoutMs(flags),
      async (topology) => unitsBehind(topology, id, await ask(address, flags)),
    );
    standsByIn = units.filter(({ standbys }) => standbys.includes(id)).length;
  }
  const followsText =
    standsByIn === 0
      ? ''
      : `; in ${standsByIn} units it follows without a vote, which it takes over when another server of its zone is removed or away`;
  report(
    flags,
    { added: id, zone, voting: flags.background !== true, standsByIn, serverId: id },
    `server ${id} is a member${followsText}`,
  );
}

/** A server of the first release would write the entry without the name, and the id be spent. */
async function checkAllKnowCertNames(client: EvenkeelClient, flags: AddFlags): Promise<void> {
  const { servers } = await client.topology();
  const answers = await Promise.all(servers.map(({ address }) => ask(address, flags)));
  const old = topologiesOf(answers).find((topology) => !Object.hasOwn(topology, 'program'));
  if (old === undefined) return;
  throw new FailedError(
    `release_too_old: server ${old.serverId} knows no --cert-name: upgrade it first`,
  );
}

/**
 * Names the units in which a new server does not vote yet, or is too far behind to take a vote
 * over.
 */
function unitsBehind(topology: Topology, id: number, answer: Answer): string {
  const own = 'topology' in answer ? answer.topology.units : [];
  return unitsLeft(topology, 'without it', ({ id: unit, voters, standbys, commitIndex }) => {
    if (!standbys.includes(id)) return !voters.includes(id);
    const applied = own.find((replica) => replica.id === unit)?.appliedIndex ?? 0;
    return commitIndex - applied > CLOSE_ENTRIES;
  });
}

async function remove(
  client: EvenkeelClient,
  idTexts: readonly string[],
  flags: RemoveFlags,
): Promise<void> {
  const ids = idTexts.map(parseId);
  await client.removeServers(ids, { acceptRisk: flags.acceptRisk === true });
  if (flags.background !== true) {
    const gone = (list: readonly number[]) => ids.every((id) => !list.includes(id));
    await watchCluster(client, `server ${ids.join(', ')} leaves`, timeoutMs(flags), (topology) =>
      unitsLeft(topology, 'with it', ({ voters, learners }) => !gone(voters) || !gone(learners)),
    );
  }
  report(
    flags,
    { removed: ids, serverIds: ids },
    `server ${ids.join(', ')} is a member no more: stop it, and keep its id unused`,
  );
}

function unitsLeft(
  { units }: Topology,
  how: string,
  isLeft: (unit: Topology['units'][number]) => boolean,
): string {
  const left = units.filter(isLeft).length;
  return left === 0 && units.length > 0 ? '' : `${left} of ${units.length} units ${how}`;
}

async function list(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const { servers, units } = await client.topology();
  const members = servers.map((server) => ({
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

function parseId(text: string): number {
  return parseWhole('id', text, SERVER_ID_MAX, 1);
}
