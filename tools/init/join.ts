import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { hostAndPort } from '../../client/connection/address.ts';
import { SERVER_ID_MAX } from '../../consensus/types.ts';
import { movedConsole } from '../../server/api/console/addresses.ts';
import { REPLICAS_BY_DEFAULT } from '../../server/core/topology.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { certNameOf as certNameOfRow } from '../../server/system/config/servers.ts';
import { writeAtomic, writeAtomicText } from '../../server/system/files/atomic-file.ts';
import { hostsOf } from '../../server/system/tls/certificate.ts';
import { issueServer } from '../../server/system/tls/issue.ts';
import { certNameOf, tlsFilesIn } from '../../server/system/tls/names.ts';
import { readCertificates, readPair, writePair } from '../../server/system/tls/pem.ts';
import { MisuseError } from '../terminal/exit.ts';
import { parseWhole } from '../terminal/parse.ts';
import { addToAddressFiles } from './address-files.ts';
import { CONFIG_FILE, namesOf } from './cluster-files.ts';
import {
  checkFromFlags,
  parseServerSpec,
  SECRET_FILE,
  SERVER_PAIR,
  type ServiceFlags,
} from './configs.ts';
import { CONFIG_DIR, INSTALL_FILE, UNIT_FILE } from './systemd-unit.ts';
import type { ServerTemplate } from './template.ts';
import { TOKEN_FILES, tokenFilesOf, tokenSettingsOf } from './tokens.ts';

export interface JoinFlags extends ServiceFlags {
  readonly join: string;
  readonly id?: string;
}

export interface JoiningServer {
  readonly row: ConfigInput['servers'][number];
  readonly folder: string;
  /** Zones that must be added to the cluster before the server is. */
  readonly newZones: NonNullable<ConfigInput['zones']>;
  /**
   * Whether to advise running `evenkeel unit balance` after the server has joined. False if the
   * cluster has fewer zones than the default replication factor, as after a forced failover,
   * because every server then stores every unit.
   */
  readonly canBalance: boolean;
}

/**
 * Adds the files of a joining server to a folder that `evenkeel init` wrote. On failure, removes
 * the server's folder again.
 */
export async function writeJoiner(
  root: string,
  model: ServerTemplate,
  flags: JoinFlags,
): Promise<JoiningServer> {
  const modelled = joinerConfig(model, flags);
  const row = modelled.servers.at(-1)!;
  const folder = join(root, `${row.zone}-${row.id}`);
  const secret = secretOf(model);
  const config = model.isLocal ? runningIn(resolve(folder), modelled, secret) : modelled;
  const caFiles = tlsFilesIn(model.certsFolder, 'ca');
  const ca = config.tls && (await readPair(caFiles.certFile, caFiles.keyFile));
  const tokenFiles = tokenFilesOf(flags);
  mkdirSync(folder);
  try {
    for (const file of [secret, UNIT_FILE, INSTALL_FILE, ...Object.values(TOKEN_FILES)].filter(
      (one) => existsSync(join(model.folder, one)),
    ))
      copyFileSync(join(model.folder, file), join(folder, file));
    for (const [name, text] of tokenFiles) writeAtomicText(folder, name, text);
    if (ca !== undefined) {
      const files = tlsFilesIn(folder, SERVER_PAIR);
      writePair(issueServer(ca, namesOf(row, flags.host ?? (await sharedNamesOf(model)))), files);
      copyFileSync(trustOf(model, caFiles.certFile), files.caFile);
    }
    writeAtomic(folder, CONFIG_FILE, config);
    addToAddressFiles(root, config, model.isSuccessor);
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
  const newZones = config.zones!.slice(model.config.zones!.length);
  const canBalance = new Set(config.servers.map(({ zone }) => zone)).size >= REPLICAS_BY_DEFAULT;
  return { row, folder, newZones, canBalance };
}

/**
 * Returns the host names that all servers' certificates share (`init --host`), so that a joining
 * server's certificate gets them too. They are read from an existing server's certificate, leaving
 * out that server's own member name and host.
 */
async function sharedNamesOf({ folder, config }: ServerTemplate): Promise<string[]> {
  const { certFile } = tlsFilesIn(folder, SERVER_PAIR);
  if (!existsSync(certFile)) return [];
  const names = hostsOf((await readCertificates(certFile))[0]);
  const row = config.servers.find(({ id }) => id === config.server)!;
  // A manually renewed certificate may list its names in any order.
  for (const own of [certNameOfRow(row), hostAndPort(row.address).host]) {
    const at = names.findIndex((name) => isSameHost(name, own));
    if (at >= 0) names.splice(at, 1);
  }
  // A name that no other server has, such as this one's former address, is not a shared one.
  const others = readdirSync(dirname(folder))
    .map((name) => tlsFilesIn(join(dirname(folder), name), SERVER_PAIR).certFile)
    .filter((file) => file !== certFile && existsSync(file));
  if (others.length === 0) return names;
  const hosts = (await Promise.all(others.map(readCertificates))).flatMap(([one]) => hostsOf(one));
  return names.filter((name) => hosts.some((host) => isSameHost(name, host)));
}

/**
 * Whether two host names are equal after normalization, because a certificate spells out IPv6
 * addresses in full.
 */
function isSameHost(a: string, b: string): boolean {
  const plain = (host: string) =>
    URL.parse(`https://${host.includes(':') ? `[${host}]` : host}`)?.host;
  return plain(a) === plain(b);
}

/**
 * Returns the name of the file with the audit log's signing secret, for a joining server to copy
 * from an existing server's folder. A forced failover (`evenkeel promote`) creates a new secret
 * under another name. Throws if the configuration names such a file and the folder lacks it.
 */
function secretOf({ folder, config }: ServerTemplate): string {
  const name = basename(config.audit?.secretFile ?? SECRET_FILE);
  if (!name.startsWith('audit-secret-')) return SECRET_FILE;
  if (existsSync(join(folder, name))) return name;
  throw new MisuseError(`--join: ${folder} is missing ${name}: copy it from the promoted server`);
}

/**
 * Returns the CA file that a joining server should trust: the template server's if it includes the
 * current CA, because during a CA rotation it also has the old one.
 */
function trustOf({ folder }: ServerTemplate, caFile: string): string {
  const trusted = tlsFilesIn(folder, SERVER_PAIR).caFile;
  const hasCa =
    existsSync(trusted) && readFileSync(trusted, 'utf8').includes(readFileSync(caFile, 'utf8'));
  return hasCa ? trusted : caFile;
}

/**
 * Adapts a configuration to run from `folder` inside a local cluster of `evenkeel up`, whose
 * servers share a machine and so need separate paths and ports.
 */
function runningIn(folder: string, config: ConfigInput, secret: string): ConfigInput {
  const { drill: _, controlPort: __, tls, audit, ...shared } = config;
  return {
    ...shared,
    dataDir: join(folder, 'data'),
    ...(tls && { tls: { ...tls, ...tlsFilesIn(folder, SERVER_PAIR) } }),
    ...(audit && {
      audit: { ...audit, ...(audit.secretFile && { secretFile: join(folder, secret) }) },
    }),
  };
}

function joinerConfig({ config: model, lastId }: ServerTemplate, flags: JoinFlags): ConfigInput {
  const spec = parseServerSpec(flags.join, '--join');
  const { city, zone, address, peerAddress, metricsListen } = spec;
  const id = flags.id === undefined ? lastId + 1 : parseWhole('--id', flags.id, SERVER_ID_MAX, 1);
  if (id <= lastId)
    throw new MisuseError(`--id: ids are never used again, so choose an id above ${lastId}`);
  const occupant = model.servers.find((one) => one.address === address);
  if (occupant !== undefined)
    throw new MisuseError(
      `--join: server ${occupant.id} has the address ${address}\n  if you have removed that server: move its folder away, and add --id ${id}\n  after a promotion: first copy the promoted server's files from its machine into its folder here`,
    );
  const zones = model.zones!;
  const existing = zones.find(({ name }) => name === zone);
  if (existing === undefined && city === undefined)
    throw new MisuseError(`--join: zone ${zone} is new, so name its city, as in CITY/${zone}=HOST`);
  if (existing !== undefined && city !== undefined && city !== existing.city)
    throw new MisuseError(`--join: zone ${zone} is in ${existing.city}, not in ${city}`);
  const leaderWeight = zones.find((one) => one.city === city)?.leaderWeight ?? 0;
  const certName = model.tls && { certName: certNameOf(id) };
  const config = {
    ...model,
    server: id,
    join: true,
    metricsListen,
    ...listenOf('consoleListen', model, flags.console && spec.consoleListen, address),
    ...listenOf('httpListen', model, flags.http && spec.httpListen, address),
    access: accessOf(model, flags),
    zones: existing === undefined ? [...zones, { name: zone, city: city!, leaderWeight }] : zones,
    servers: [...model.servers, { id, zone, address, peerAddress, ...certName }],
  };
  checkFromFlags(config, '--join does not describe a valid server for this cluster');
  return config;
}

/**
 * Returns the setting with a joining server's listen address for the web console or the HTTP API.
 * It is `requested`, if that is given. Otherwise it is an existing server's setting, adapted to the
 * new server's `address`, or `{}` if the existing server has none.
 */
function listenOf(
  field: 'consoleListen' | 'httpListen',
  { [field]: former, server, servers }: ConfigInput,
  requested: string | undefined,
  address: string,
): Pick<ConfigInput, typeof field> {
  if (requested !== undefined) return { [field]: requested };
  if (former === undefined) return {};
  const formerAddress = servers.find(({ id }) => id === server)!.address;
  return { [field]: movedConsole(former, formerAddress, address) };
}

/**
 * Returns a joining server's `access` settings: the template server's, except that any token flag
 * replaces all settings of the first identity provider.
 */
function accessOf(
  { access = {}, tls }: ConfigInput,
  flags: JoinFlags,
): NonNullable<ConfigInput['access']> {
  const given = tokenSettingsOf(flags, tls === undefined ? CONFIG_DIR : dirname(tls.certFile));
  if (Object.keys(given).length === 0) return access;
  const { administrators = [], otherIssuers } = access;
  return { administrators, ...given, ...(otherIssuers && { otherIssuers }) };
}
