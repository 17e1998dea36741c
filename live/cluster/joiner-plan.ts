import { dirname, join } from 'node:path';
import type { NewZone } from '../../client/index.ts';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { certNameOf, tlsFilesIn } from '../../server/system/tls/names.ts';
import { certsFolderOf, writeCertificates } from '../../tools/local/certificates.ts';
import { serverFolderOf, writeConfig } from '../../tools/local/cluster-folder.ts';
import { linkDelays, type ServerPlan } from './cluster-plan.ts';
import { freePorts } from './free-ports.ts';

/** Two zones that extend the default three to five zones in three cities. */
export const FURTHER_ZONES: readonly NewZone[] = [
  { name: 'sz1', city: 'shenzhen', leaderWeight: 1 },
  { name: 'sz2', city: 'shenzhen', leaderWeight: 1 },
];

/**
 * Plans a server in each of `newZones` that will wait to be added to the cluster, and writes its
 * configuration. `newest` is the server with the highest id so far.
 */
export async function planJoiners(
  newest: ServerPlan,
  newZones: readonly NewZone[],
): Promise<ServerPlan[]> {
  const root = dirname(newest.folder);
  const certs = certsFolderOf(root);
  const { metricsListen: _, httpListen: __, consoleListen, tls, ...shared } = newest.config;
  const free = await freePorts(4 * newZones.length);
  const rows = newZones.map(({ name }, i) => ({
    id: newest.id + 1 + i,
    zone: name,
    address: `127.0.0.1:${free[4 * i]}`,
    peerAddress: `127.0.0.1:${free[4 * i + 1]}`,
    ...(tls && { certName: certNameOf(newest.id + 1 + i) }),
  }));
  const isNew = ({ name }: NewZone) => !shared.zones!.some((zone) => zone.name === name);
  const zones = [...shared.zones!, ...newZones.filter(isNew)];
  const names = rows.map(({ id }) => certNameOf(id));
  if (tls) await writeCertificates(certs, names, []);
  return rows.map(({ id, zone, address }, i) => {
    const folder = serverFolderOf(root, zone, id);
    const controlPort = free[4 * i + 2]!;
    const config: ConfigInput = {
      ...shared,
      server: id,
      join: true,
      dataDir: join(folder, 'data'),
      zones,
      servers: [...shared.servers, ...rows],
      links: linkDelays(zones, true),
      ...(tls && { tls: { ...tls, ...tlsFilesIn(certs, certNameOf(id)) } }),
      ...(consoleListen !== undefined && { consoleListen: `127.0.0.1:${free[4 * i + 3]}` }),
      ...(shared.drill && { controlPort }),
    };
    checkConfig(config, `server ${id} (${zone})`);
    writeConfig(folder, config);
    return { id, zone, folder, address, ports: [], controlPort, config };
  });
}
