import { escaped } from '../../server/api/access-log/format.ts';
import { folderSource, type LogSource, serverSource } from '../../server/api/access-log/source.ts';
import { identityOf } from '../../server/system/files/data-folder.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { type TopologyResult, topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { clientCredentials } from '../cluster/credentials.ts';
import { queryAll } from '../cluster/query-servers.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';

export interface SourceFlags extends ServersFlags {
  readonly data?: readonly string[];
}

/**
 * Calls `use` with one access log source per server: read from the `--data` folders if given, or
 * else from all servers of the running cluster.
 */
export async function withSources(
  flags: SourceFlags,
  use: (sources: readonly LogSource[]) => Promise<void>,
): Promise<void> {
  if (flags.data !== undefined) return use(folderSources(flags.data));
  const members = listedServers(await queryAll(flags));
  const calls = new UserCalls(clientCredentials(flags));
  try {
    await use(members.map(([server, address]) => serverSource(server, address, calls)));
  } finally {
    calls.close();
  }
}

function folderSources(folders: readonly string[]): LogSource[] {
  const sources = new Map<number, LogSource>();
  let clusterId: string | null = null;
  for (const folder of folders) {
    const identity = identityOf(folder);
    if (identity === null)
      throw new MisuseError(
        `--data: ${folder} is not a data folder; give the one with identity.json`,
      );
    clusterId ??= identity.clusterId;
    if (identity.clusterId !== clusterId)
      throw new MisuseError(`--data: ${folders[0]} and ${folder} belong to different clusters`);
    if (sources.has(identity.server))
      throw new MisuseError(`--data: server ${identity.server} is given twice`);
    sources.set(identity.server, folderSource(identity.server, folder));
  }
  return [...sources.values()];
}

/**
 * Returns the id and address of every server that any topology response lists, sorted by id, so
 * that a server cannot escape an audit by not responding. Throws `unavailable` if none responded.
 */
export function listedServers(
  results: readonly TopologyResult[],
): [server: number, address: string][] {
  const named = topologiesOf(results).flatMap(({ servers }) => servers);
  const members = new Map(named.map(({ id, address }) => [id, address]));
  const errors: string[] = [];
  for (const result of results) {
    if ('topology' in result) members.set(result.topology.serverId, result.address);
    else errors.push(`${result.address}: ${result.error}`);
  }
  if (members.size > 0) return [...members].sort(([a], [b]) => a - b);
  const hint = 'to read the logs of stopped servers, give their data folders with --data';
  throw new FailedError(escaped(errors.join('; ')), { code: 'unavailable', hint });
}
