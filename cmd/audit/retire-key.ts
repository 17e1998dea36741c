import { realpathSync, statSync } from 'node:fs';
import type { Command } from 'commander';
import type { ClusterServer, EvenkeelClient } from '../../client/index.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import type { ServerKeys } from '../../server/audit/signing/signatures.ts';
import { replaceOwned } from '../../server/system/files/atomic-file.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { clientCredentials } from '../cluster/credentials.ts';

/** The first cluster version whose servers can read a secret file with retired keys. */
const CLUSTER_VERSION_MIN = 27;

export function register(audit: Command): void {
  withConnection(
    audit
      .command('retire-key')
      .argument('<secret-files...>', 'all secret files of this cluster on this machine'),
  ).action((files: string[], flags: ConnectionFlags) =>
    withClient(flags, (client) => retire(client, files, flags)),
  );
}

/**
 * Removes the secrets that no longer sign from `files`, the secret files on this machine. Then asks
 * every server for its keys, and throws `secret_still_held` if a server still has an old secret.
 *
 * A server is not allowed to write its own secret file. So the operator copies a rewritten file to
 * the servers on other machines, and runs the command again.
 */
async function retire(client: EvenkeelClient, files: readonly string[], flags: ConnectionFlags) {
  const { servers, units, clusterId, clusterVersion = 0 } = await client.topology();
  if (clusterVersion < CLUSTER_VERSION_MIN)
    throw new FailedError('a server is down, or its release is too old to retire keys', {
      code: 'release_too_old',
      hint: 'upgrade and start all servers first',
    });
  const before = await keysOf(servers, flags);
  const generation = Math.max(...before.map((one) => one.signingGeneration));
  if (generation === 0)
    throw new FailedError('the first key still signs, so there is none to retire', {
      code: 'no_secret',
      hint: "append a line to the secret file of every server, and run 'evenkeel audit rotate-keys'",
    });
  const sizes = Array.from({ length: units.length + 1 }, (_, log) =>
    Math.max(...before.map((one) => Number(one.checkpointSizes[log] ?? 0))),
  );
  // Check all files first, so that a wrong one leaves the others unchanged.
  const texts = files.map((file) => {
    const keys = AuditKeys.read(file);
    if (keys.verifierKeys(clusterId, units.length).join() !== before[0]!.logKeys.join())
      throw new MisuseError(
        `${file} does not have the keys of server ${before[0]!.serverId}: give a copy of its secret file`,
      );
    return keys.withRetired(clusterId, generation, sizes);
  });
  for (const [i, file] of files.entries()) {
    const stats = statSync(file);
    replaceOwned(realpathSync(file), texts[i]!, stats, stats.mode);
  }
  const retiredKeys = generation * (units.length + 2);
  const holders = (await keysOf(servers, flags))
    .filter((one) => one.retiredKeys.length < retiredKeys)
    .map(({ serverId }) => serverId);
  if (holders.length > 0)
    throw new FailedError(
      `the files are rewritten, but server ${holders.join(' and ')} still has an old secret`,
      {
        code: 'secret_still_held',
        hint: `copy ${files[0]} over the file that audit.secretFile names on each such server, and run this again`,
      },
    );
  const text = `no server has a secret older than that in line ${generation + 1} of the secret file: destroy your other copies, and give auditors what 'evenkeel audit policy' prints`;
  printOut(flags, { generation, ok: true }, text);
}

/** Asks every server for its keys, which makes it reread its secret file. */
async function keysOf(
  servers: readonly ClusterServer[],
  flags: ConnectionFlags,
): Promise<ServerKeys[]> {
  const calls = new AuditCalls(new UserCalls(clientCredentials(flags)));
  const ask = ({ id, address }: ClusterServer) =>
    calls.keys(address).catch((cause: Error) => {
      throw new FailedError(`server ${id} did not report its keys: ${cause.message}`, {
        code: 'server_silent',
        hint: 'the old secret must be removed from every server: if this server is down, start or replace it, and run this again',
        cause,
      });
    });
  return Promise.all(servers.map(ask)).finally(() => calls.close());
}
