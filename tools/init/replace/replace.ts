/**
 * Replaces a server whose disk is lost by a new one with the same addresses and certificate.
 *
 * The old id is removed and a new one added, through ordinary membership changes. So the empty
 * replica never votes or counts under the id whose Raft state it has lost, and servers of older
 * releases can take part. Removing first loses nothing, because the old server is already dead.
 *
 * There is no journal. The membership, the configuration and the data folder show which steps are
 * done, so an interrupted run is resumed by repeating the command.
 */
import type { Topology } from '../../../client/index.ts';
import type { ServerConfig } from '../../../server/system/config/config.ts';
import { identityOf } from '../../../server/system/files/data-folder.ts';
import { FailedError, MisuseError } from '../../terminal/exit.ts';
import { assertRewritable, rewriteConfig } from './config-file.ts';
import { assertBlank, setAside } from './folder.ts';
import { addSuccessor, type ChangeContext, removeMember } from './members.ts';

export interface ReplaceOptions extends ChangeContext {
  readonly formerId: number;
  readonly file: string;
  readonly config: ServerConfig;
  /**
   * The server's data folder. Null if it is on another machine, and the operator confirms that it
   * is lost.
   */
  readonly folder: string | null;
  /** Whether the folder may hold the old server's data, which is then moved into a subfolder. */
  readonly keepsData?: boolean;
  /** Returns the topology reported by the server at `address`, or null if none answers. */
  readonly probe: (address: string) => Promise<Topology | null>;
}

/**
 * Replaces a server whose disk is lost by a new member at the same address. Returns the new id once
 * the server may be started. Idempotent.
 */
export async function replaceServer(options: ReplaceOptions): Promise<number> {
  const { client, formerId, file, config, folder, keepsData = false, progress } = options;
  const self = config.servers.find(({ id }) => id === config.server)!;
  const before = await client.topology();
  const holderId = checkedHolder(options, before, self.peerAddress);
  const hasSuccessor = holderId !== undefined && holderId !== formerId;
  const isConfigured = hasSuccessor && config.server === holderId;
  if (isConfigured && (folder === null || identityOf(folder)?.server === holderId)) return holderId;

  // A server that was started on the new disk has no registry data, and its peers refuse it.
  const answer = await options.probe(self.address);
  if (answer !== null && answer.zones.length > 0) {
    throw new FailedError(
      `server_answers: server ${answer.serverId} runs at ${self.address}, and has its data; only a server that has lost its disk is replaced in this way`,
    );
  }
  if (folder !== null) await assertBlank(folder, keepsData);
  if (hasSuccessor && hasVoted(before, holderId)) {
    throw new FailedError(
      `disk_replaced: server ${holderId} has replaced server ${formerId}, and has stored data since; if that data is lost too, run 'evenkeel member replace ${holderId}'`,
    );
  }
  if (!isConfigured) assertRewritable(file, config);

  await removeMember(options, formerId);
  const id = await addSuccessor(options, { ...self, id: formerId });
  progress.step(`preparing ${file} for server ${id}`);
  if (!isConfigured) rewriteConfig(file, config, id, await client.topology());
  // A process supervisor may have started the new server already.
  if (folder !== null && (identityOf(folder)?.server ?? id) !== id)
    await setAside(folder, keepsData);
  return id;
}

/**
 * Checks, before server `formerId` is replaced, that the configuration file is of this cluster and
 * that server, and throws otherwise. Returns the id of the current member at `peerAddress`, which
 * is that server or its replacement, or undefined if there is none.
 */
function checkedHolder(
  { formerId, file, config }: ReplaceOptions,
  { clusterId, servers, roster }: Topology,
  peerAddress: string,
): number | undefined {
  if (clusterId !== config.clusterId) {
    throw new MisuseError(`${file} is for cluster ${config.clusterId}, but ${clusterId} answers`);
  }
  const former = servers.find(({ id }) => id === formerId);
  const holder = servers.find((server) => server.peerAddress === peerAddress);
  if (former === undefined && roster?.removedServerIds.includes(formerId) === false) {
    const ids = servers.map(({ id }) => id).join(', ');
    throw new FailedError(
      `member_unknown: server ${formerId} is not a member: the members are ${ids}`,
    );
  }
  const isMisplaced = former !== undefined && former !== holder;
  // Replacement servers have higher ids, and their configurations have `join`.
  const isFounderHere = holder?.id === config.server && !config.join;
  const isOtherHere =
    former === undefined && holder !== undefined && (holder.id < formerId || isFounderHere);
  if (isMisplaced || isOtherHere) {
    throw new MisuseError(
      `${file} is the configuration of the server at ${peerAddress}, which is not server ${formerId}`,
    );
  }
  return holder?.id;
}

function hasVoted({ units }: Topology, id: number): boolean {
  return units.some(({ voters, standbys }) => voters.includes(id) && !standbys.includes(id));
}
