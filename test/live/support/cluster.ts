import { EvenkeelClient } from '../../../client/index.ts';
import { SERVER_COMMAND } from '../../../cmd/servers/server-command.ts';
import { LocalCluster, type LocalClusterOptions } from '../../../live/cluster/local-cluster.ts';
import { until } from '../../../live/until.ts';
import { TOLERANT } from '../../../server/system/config/testing/stalls.ts';
import type { Defer } from './defer.ts';

export const UNITS = 4;

/**
 * Starts three zones on free ports, and comes back when they are ready. A test about stalls gets
 * the default limit with the override `consensus: {}`.
 */
export async function startCluster(
  defer: Defer,
  dataDir: string,
  overrides?: LocalClusterOptions['overrides'],
  more?: Partial<
    Pick<
      LocalClusterOptions,
      | 'units'
      | 'spareUnits'
      | 'zones'
      | 'command'
      | 'serversPerZone'
      | 'drill'
      | 'metrics'
      | 'administrators'
      | 'tls'
    >
  >,
): Promise<LocalCluster> {
  const cluster = await LocalCluster.create({
    dataDir,
    units: UNITS,
    zones: 3,
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT, ...overrides },
    ...more,
  });
  defer(() => cluster.stop());
  await cluster.start();
  return cluster;
}

/**
 * Starts three zones, and comes back when their leaders have stopped moving. A new cluster hands
 * units over after a few seconds, and a transfer under way may then get `exists` for `created`, or
 * `id_already_failed` for a refusal. Use this in a test that expects the exact status.
 */
export async function startBalancedCluster(
  ...args: Parameters<typeof startCluster>
): Promise<LocalCluster> {
  const cluster = await startCluster(...args);
  const client = new EvenkeelClient({ addresses: cluster.addresses });
  await until('the two near servers to lead half of the units each', 60_000, async () => {
    const leaders = (await client.topology()).units.map(({ leaderServerId }) => leaderServerId);
    return [1, 2].every((server) => leaders.filter((one) => one === server).length === UNITS / 2);
  }).finally(() => client.close());
  return cluster;
}

export function connect(defer: Defer, addresses: readonly string[]): EvenkeelClient {
  const client = new EvenkeelClient({ addresses });
  defer(() => client.close());
  return client;
}
