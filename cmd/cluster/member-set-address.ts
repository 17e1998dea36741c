import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import {
  ClientError,
  type ClusterServer,
  type EvenkeelClient,
  type Topology,
} from '../../client/index.ts';
import { RuleVersion } from '../../ledger/layout.ts';
import { isAddress } from '../../server/core/address.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ChangeFlags, parseServerId, timeoutMs, withChange } from './change.ts';
import { withClient } from './connect.ts';
import { queryServer } from './query-servers.ts';
import { runStartCommand } from './start-command.ts';
import { unitsLeft, watchCluster } from './watch-cluster.ts';

const RETRY_MS = 500;

interface Flags extends ChangeFlags {
  readonly config: readonly string[];
  readonly start?: string;
}

export function register(member: Command): void {
  withChange(
    member
      .command('set-address <id> <host>')
      .requiredOption(
        '--config <files...>',
        "configuration files to rewrite: this server's file, and optionally the files of other servers",
      )
      .option(
        '--start <command>',
        'a shell command that installs the files and restarts the server',
      ),
    'the server has caught up',
    '600',
  ).action(run);
}

async function run(idText: string, hostText: string, flags: Flags): Promise<void> {
  const id = parseServerId('id', idText);
  const host = isIPv6(hostText) ? `[${hostText}]` : hostText;
  if (!isAddress(`${host}:1`) || host === '0.0.0.0' || host === '[::]')
    throw new MisuseError(
      `host: give the name or IP address at which others reach the server, without a port, not '${hostText}'`,
    );
  // Loaded lazily, because most `member` commands don't need the configuration schema.
  const { rewriteAddresses, withHost } = await import('../../tools/init/new-address.ts');
  const topology = await withClient(flags, (client) => client.topology());
  const current = topology.servers.find((server) => server.id === id);
  if (current === undefined)
    throw new FailedError(
      `member_unknown: server ${id} is not a member; see 'evenkeel member list'`,
    );
  const moved = {
    ...current,
    address: withHost(current.address, host),
    peerAddress: withHost(current.peerAddress, host),
  };
  const others = topology.servers.filter((server) => server !== current);
  const occupant = others.find(({ peerAddress }) => peerAddress === moved.peerAddress);
  if (occupant !== undefined)
    throw new FailedError(
      `member_exists: server ${occupant.id} is at ${moved.peerAddress} already`,
    );
  if ((topology.clusterVersion ?? 0) < RuleVersion.changedAddresses)
    throw new FailedError(
      "release_too_old: some servers can't follow a new address; upgrade all servers first",
    );
  await assertOthersAnswer(others, flags);
  await rewriteAddresses(flags.config, moved, topology.clusterId);
  if (flags.start === undefined)
    console.error(`install the files, and restart server ${id} at ${host} now`);
  else await runStartCommand(flags.start);
  // The moved server hears nothing from its peers until the registry has its address.
  const servers = (others.length > 0 ? others : [moved]).map(({ address }) => address).join();
  await withClient({ ...flags, servers }, async (client) => {
    await recordAddress(client, moved, flags);
    await watchCluster(client, flags, `server ${id} catches up`, (state) => {
      const hasNewAddress = (view: Topology) =>
        view.servers.some((one) => one.id === id && one.address === moved.address);
      const own = state.views.find(({ serverId }) => serverId === id);
      if (!own?.registryLeaderServerId || !state.views.every(hasNewAddress))
        return 'some servers have not learned its address yet';
      return unitsLeft(
        state,
        'have not caught up on it',
        ({ holders, caughtUp }) => holders.includes(id) && !caughtUp.includes(id),
      );
    });
  });
  const { address, peerAddress } = moved;
  printOut(
    flags,
    { serverId: id, address, peerAddress },
    `server ${id} is at ${address}: give that address to applications, jobs and Prometheus`,
  );
}

/** Throws unless the cluster can go on while one server restarts. */
async function assertOthersAnswer(others: readonly ClusterServer[], flags: Flags): Promise<void> {
  const views = topologiesOf(
    await Promise.all(others.map(({ address }) => queryServer(address, flags))),
  );
  for (const { id, address } of others) {
    const view = views.find(({ serverId }) => serverId === id);
    if (view === undefined)
      throw new FailedError(
        `server_silent: server ${id} does not answer at ${address}, so a restart could stop the cluster; bring it back first`,
      );
  }
}

/** Records the new addresses as soon as the server answers there. */
async function recordAddress(
  client: EvenkeelClient,
  moved: ClusterServer,
  flags: Flags,
): Promise<void> {
  const progress = new ProgressLine();
  progress.step(`waiting for server ${moved.id} at ${moved.address}`);
  const untilMs = performance.now() + timeoutMs(flags);
  try {
    for (; ; await sleep(RETRY_MS)) {
      try {
        await client.setServerAddress(moved);
        return progress.done();
      } catch (error) {
        const isNotThereYet =
          error instanceof ClientError && error.message.includes('server_silent');
        if (!isNotThereYet || performance.now() >= untilMs) throw error;
      }
    }
  } finally {
    progress.stop();
  }
}
