import { join, resolve } from 'node:path';
import { EvenkeelError } from '../../server/core/error.ts';
import { LOG_FORMAT_VERSION } from '../../server/core/log/format.ts';
import type { Topology } from '../../server/core/topology.ts';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { clusterIdOf, openDataFolder } from '../../server/system/files/data-folder.ts';
import { assertNotPromoted } from '../../server/system/files/promoted-folder.ts';
import { cityLinks, type LinkRule, REMOTE_DELAY_MS } from '../../server/system/net/emulation.ts';
import { certNameOf, tlsFilesIn } from '../../server/system/tls/names.ts';
import { certsFolderOf, SUPERVISOR, writeCertificates } from '../../tools/local/certificates.ts';
import {
  clusterIn,
  configFileOf,
  secretFileOf,
  serverFolderOf,
  writeCluster,
  writeConfig,
} from '../../tools/local/cluster-folder.ts';
import { excludePorts, freePorts, isFree } from './free-ports.ts';

/**
 * The first server listens this far above the first port, and each next one a port higher. HTTP takes
 * the ports of the control sockets where there are none: any others might be those of a second cluster.
 */
const PORT_OFFSETS = { client: 0, peer: 10, control: 20, http: 20, console: 25, metrics: 30 };

export const ZONES = [
  { name: 'hz1', city: 'hangzhou', leaderWeight: 1 },
  { name: 'hz2', city: 'hangzhou', leaderWeight: 1 },
  { name: 'sh1', city: 'shanghai', leaderWeight: 0 },
];

export interface LocalClusterPlanOptions {
  /** The whole cluster keeps its data in this folder, which is made if there is none. */
  readonly dataDir: string;
  readonly units: number;
  /** So many of the units are spare. @default 0 */
  readonly spareUnits?: number;
  readonly zones: 1 | 3;
  /** These zones and servers replace the usual ones. */
  readonly places?: Pick<Topology, 'zones' | 'servers'>;
  /** How many servers each zone has; one unless said otherwise. */
  readonly serversPerZone?: readonly number[];
  /**
   * How much of the leadership each zone gets, as in the configuration. By default the near zones
   * lead and the far one doesn't.
   */
  readonly leaderWeights?: readonly number[];
  /** Whether zones of other cities will join, whose links are then slow too. @default false */
  readonly grows?: boolean;
  /** All ports count from this one. Without it servers take whatever is free at the moment. */
  readonly firstPort?: number;
  /**
   * Whether servers open control sockets, through which their links can be cut and slowed.
   * @default false
   */
  readonly drill?: boolean;
  /**
   * Whether servers speak TLS to each other, by a CA in the cluster's folder. Programs may speak
   * plaintext either way. @default true
   */
  readonly tls?: boolean;
  /** Whether each server serves a console to browsers. @default false */
  readonly consoles?: boolean;
  /** Whether each server serves the HTTP/JSON API. @default false */
  readonly http?: boolean;
  /** Whether servers on free ports serve metrics, as those on fixed ports do. @default false */
  readonly metrics?: boolean;
  /** These common names get certificates and administer. A new cluster then has rights in force. */
  readonly administrators?: readonly string[];
  /**
   * These settings replace the defaults on all servers. The default links are those of two near
   * zones and a far one.
   */
  readonly overrides?: Partial<
    Pick<
      ConfigInput,
      'consensus' | 'copies' | 'limits' | 'links' | 'ledgers' | 'audit' | 'archive' | 'movableClock'
    >
  >;
}

export interface ServerPlan {
  readonly id: number;
  readonly zone: string;
  /** This folder holds the server's configuration, data and log output. */
  readonly folder: string;
  readonly address: string;
  readonly ports: readonly { readonly use: string; readonly port: number }[];
  readonly controlPort: number;
  readonly config: ConfigInput;
}

/**
 * Plans the servers of a cluster on this machine and writes their configurations. Throws
 * `bad_config`, `data_folder_foreign` if the folder was made for another cluster, `folder_promoted`,
 * `port_in_use`, and with fixed ports `data_folder_locked`; nothing was changed then.
 */
export async function planCluster(options: LocalClusterPlanOptions): Promise<ServerPlan[]> {
  const { units, firstPort, drill = false, tls = true, administrators = [] } = options;
  const root = resolve(options.dataDir);
  const certs = certsFolderOf(root);
  const { zones, servers } = options.places ?? usualPlaces(options);
  const zoneOfServers = servers.map(({ zone }) => zone);
  const cluster = clusterIn(root, options, zoneOfServers);
  // The configuration of a promoted server must not be written anew.
  for (const { id, zone } of servers) {
    const folder = serverFolderOf(root, zone, id);
    assertNotPromoted(join(folder, 'data'), cluster.clusterId, configFileOf(folder));
  }
  const ports = await portsFor(zoneOfServers.length, firstPort, drill);
  const rows = servers.map(({ id, zone }, i) => ({
    id,
    zone,
    address: `127.0.0.1:${ports.client[i]}`,
    peerAddress: `127.0.0.1:${ports.peer[i]}`,
    ...(tls && { certName: certNameOf(id) }),
  }));
  const plans = rows.map(({ id, zone, address }, i): ServerPlan => {
    const folder = serverFolderOf(root, zone, id);
    const controlPort = ports.control[i]!;
    const metricsPort = firstPort !== undefined || options.metrics ? ports.metrics[i] : undefined;
    const consolePort = options.consoles ? ports.console[i] : undefined;
    const httpPort = options.http ? ports.http[i] : undefined;
    const config: ConfigInput = {
      clusterId: cluster.clusterId,
      server: id,
      dataDir: join(folder, 'data'),
      zones: [...zones],
      servers: rows,
      units,
      ...(cluster.spareUnits !== undefined && { spareUnits: cluster.spareUnits }),
      ...(cluster.ledgers !== undefined && { ledgers: cluster.ledgers }),
      links: linksOf(zones, options.grows === true),
      ...(tls && { tls: { ...tlsFilesIn(certs, certNameOf(id)), plaintext: 'loopback' } }),
      ...(administrators.length > 0 && {
        access: { administrators: administrators.map((name) => `cert:${name}`) },
      }),
      ...options.overrides,
      audit: { secretFile: secretFileOf(root), ...options.overrides?.audit },
      ...(metricsPort === undefined ? {} : { metricsListen: `127.0.0.1:${metricsPort}` }),
      ...(consolePort === undefined ? {} : { consoleListen: `127.0.0.1:${consolePort}` }),
      ...(httpPort === undefined ? {} : { httpListen: `127.0.0.1:${httpPort}` }),
      ...(drill ? { drill: true, controlPort } : {}),
    };
    checkConfig(config, `server ${id} (${zone})`);
    const used = [
      { use: 'users', port: ports.client[i]! },
      { use: 'peers', port: ports.peer[i]! },
      ...(metricsPort === undefined ? [] : [{ use: 'metrics', port: metricsPort }]),
      ...(consolePort === undefined ? [] : [{ use: 'the console', port: consolePort }]),
      ...(httpPort === undefined ? [] : [{ use: 'HTTP', port: httpPort }]),
      ...(drill ? [{ use: 'control', port: controlPort }] : []),
    ];
    return { id, zone, folder, address, ports: used, controlPort, config };
  });
  // A cluster that runs from this folder will read its configurations again: they must stay.
  if (firstPort !== undefined) {
    await checkPorts(plans);
    for (const plan of plans) checkUnlocked(plan);
  }
  writeCluster(root, cluster);
  const certNames = rows.map(({ id }) => certNameOf(id));
  if (tls) await writeCertificates(certs, certNames, [SUPERVISOR, ...administrators]);
  for (const { folder, config } of plans) writeConfig(folder, config);
  return plans;
}

function usualPlaces(options: LocalClusterPlanOptions): Pick<Topology, 'zones' | 'servers'> {
  const zones = ZONES.slice(0, options.zones).map((zone, i) => ({
    ...zone,
    leaderWeight: options.leaderWeights?.[i] ?? zone.leaderWeight,
  }));
  const places = zones.flatMap(({ name }, i) =>
    new Array<string>(options.serversPerZone?.[i] ?? 1).fill(name),
  );
  return { zones, servers: places.map((zone, i) => ({ id: i + 1, zone })) };
}

/** Gives what a browser opens for the console of a server that has one. */
export function consoleUrlOf({ config }: ServerPlan): string {
  return `http://${config.consoleListen}/`;
}

/** Gives the base URL of the HTTP/JSON API of a server that has one. */
export function httpUrlOf({ config }: ServerPlan): string {
  return `http://${config.httpListen}`;
}

/** A configuration can't name the zones that join later, so a rule for all links comes first. */
export function linksOf(zones: Parameters<typeof cityLinks>[0], grows: boolean): LinkRule[] {
  const far = grows ? [{ from: '*', to: '*', delayMs: REMOTE_DELAY_MS }] : [];
  return [...far, ...cityLinks(zones)];
}

/** Throws `port_in_use` if somebody listens where the servers want to. */
export async function checkPorts(plans: readonly ServerPlan[]): Promise<void> {
  for (const { id, zone, ports } of plans) {
    for (const { use, port } of ports) {
      if (await isFree(port)) continue;
      const message = `port_in_use: 127.0.0.1:${port}, for ${use} of server ${id} (${zone}), is in use. Is another cluster running?`;
      throw new EvenkeelError('port_in_use', message);
    }
  }
}

/** Throws `data_folder_locked` if this server runs already, on other ports. */
function checkUnlocked({ zone, config: { clusterId, server, dataDir } }: ServerPlan): void {
  try {
    if (clusterIdOf(dataDir) === null) return;
    const identity = { clusterId, server, zone, formatVersion: LOG_FORMAT_VERSION };
    openDataFolder(dataDir, identity, []).release();
  } catch (error) {
    // The server tells of other faults of its folder itself, and the others may go on without it.
    if (error instanceof EvenkeelError && error.code === 'data_folder_locked') throw error;
  }
}

interface Ports {
  readonly client: readonly number[];
  readonly peer: readonly number[];
  readonly control: readonly number[];
  readonly console: readonly number[];
  readonly http: readonly number[];
  readonly metrics: readonly number[];
}

async function portsFor(
  count: number,
  firstPort: number | undefined,
  drill: boolean,
): Promise<Ports> {
  const from = (offset: number) => Array.from({ length: count }, (_, i) => firstPort! + offset + i);
  if (firstPort !== undefined) excludePorts(Object.values(PORT_OFFSETS).flatMap(from));
  const free = await freePorts(6 * count);
  const group = (i: number) => free.slice(i * count, (i + 1) * count);
  if (firstPort !== undefined) {
    const { client, peer, control, metrics } = PORT_OFFSETS;
    return {
      client: from(client),
      peer: from(peer),
      control: from(control),
      console: await orFree(from(PORT_OFFSETS.console), group(0)),
      http: drill ? group(1) : await orFree(from(PORT_OFFSETS.http), group(1)),
      metrics: from(metrics),
    };
  }
  return {
    client: group(0),
    peer: group(1),
    control: group(2),
    console: group(3),
    metrics: group(4),
    http: group(5),
  };
}

/** The addresses of consoles and of HTTP are printed, so a taken port stops no cluster. */
function orFree(wanted: readonly number[], others: readonly number[]): Promise<number[]> {
  return Promise.all(wanted.map(async (port, i) => ((await isFree(port)) ? port : others[i]!)));
}
