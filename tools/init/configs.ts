import { join } from 'node:path';
import { isAddress, PORT_MAX } from '../../server/core/address.ts';
import { REPLICAS_BY_DEFAULT } from '../../server/core/topology.ts';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { certNameOf, tlsFilesIn } from '../../server/system/tls/names.ts';
import { MisuseError } from '../terminal/exit.ts';
import { parseWhole } from '../terminal/parse.ts';
import { type TokenFlags, tokenSettingsOf } from './tokens.ts';
import { defaultUnits, parseUnits, type UnitFlags } from './unit-flags.ts';

export const SECRET_FILE = 'audit-secret.txt';
/** Base name of each server's own certificate and key files. */
export const SERVER_PAIR = 'server';

const SERVER_SPEC = /^(?:([^/=]+)\/)?([^/=]+)=(\[[^\]]+\]|[\w.-]+)(?::(\d+))?$/;
export const HTTP_PORT_OFFSET = 20;
export const CONSOLE_PORT_OFFSET = 25;
const METRICS_PORT_OFFSET = 30;
const PEER_PORT_OFFSET = 100;

/**
 * Flags of `evenkeel init` for what servers offer besides gRPC with certificates: the web console,
 * HTTP and tokens.
 */
export interface ServiceFlags extends TokenFlags {
  readonly console?: true;
  readonly http?: true;
  /** Extra host names that every server's certificate includes. */
  readonly host?: readonly string[];
}

export interface LayoutFlags extends ServiceFlags, UnitFlags {
  readonly server: readonly string[];
  readonly copies?: '3' | '5';
  readonly configDir: string;
  readonly dataDir: string;
  /**
   * The first administrators. Each is the common name of a certificate to issue, or a full caller
   * name such as `token:ann`.
   */
  readonly administrator: readonly string[];
}

/** A server's location and addresses, parsed from `[CITY/]ZONE=HOST[:PORT]`. */
interface ServerSpec {
  readonly city: string | undefined;
  readonly zone: string;
  readonly address: string;
  readonly peerAddress: string;
  readonly metricsListen: string;
  readonly consoleListen: string;
  readonly httpListen: string;
}

/**
 * Returns each server's configuration for a new cluster, validated as that server will validate it.
 * Throws `MisuseError`.
 */
export function configsOf(clusterId: string, flags: LayoutFlags): ConfigInput[] {
  const specs = parseServerSpecs(flags.server, flags);
  if (!flags.administrator.some(isIssued))
    throw new MisuseError(
      '--administrator: client.json needs an administrator with a certificate: also give a NAME without token:',
    );
  if (flags.copies === '5' && specs.length < 5)
    throw new MisuseError(`--copies 5 needs five servers, and there are ${specs.length}`);
  const serverZones = specs.map(({ zone }) => zone);
  const shared = {
    dataDir: flags.dataDir,
    ...(parseUnits(flags) ??
      defaultUnits(serverZones, Number(flags.copies ?? REPLICAS_BY_DEFAULT))),
    ...(flags.copies && { copies: Number(flags.copies) as 3 | 5 }),
    zones: zonesOf(specs),
    servers: specs.map(({ zone, address, peerAddress }, i) => ({
      id: i + 1,
      zone,
      address,
      peerAddress,
      certName: certNameOf(i + 1),
    })),
    audit: { secretFile: join(flags.configDir, SECRET_FILE) },
    tls: tlsFilesIn(flags.configDir, SERVER_PAIR),
    access: {
      administrators: flags.administrator.map((name) => (isIssued(name) ? `cert:${name}` : name)),
      ...tokenSettingsOf(flags, flags.configDir),
    },
  };
  const configs = specs.map(({ metricsListen, consoleListen, httpListen }, i) => ({
    clusterId,
    server: i + 1,
    metricsListen,
    ...(flags.console && { consoleListen }),
    ...(flags.http && { httpListen }),
    ...shared,
  }));
  for (const config of configs)
    checkFromFlags(config, 'these options do not describe a valid cluster');
  return configs;
}

/** Whether an `--administrator` value is a bare common name, for which a certificate is issued. */
export function isIssued(administrator: string): boolean {
  return !administrator.includes(':');
}

export function parseServerSpec(text: string, flag = '--server'): ServerSpec {
  const [, city, zone, host, portText = '7401'] = SERVER_SPEC.exec(text) ?? [];
  if (zone === undefined || !isAddress(`${host}:1`)) {
    throw new MisuseError(
      `${flag} takes [CITY/]ZONE=HOST[:PORT], such as hz1=10.0.0.1, got '${text}'`,
    );
  }
  if (host === '0.0.0.0' || host === '[::]') {
    throw new MisuseError(`${flag} ${text}: name the host at which others reach this server`);
  }
  const port = parseWhole(`the port of ${flag}`, portText, PORT_MAX - PEER_PORT_OFFSET, 1);
  return {
    city,
    zone,
    address: `${host}:${port}`,
    peerAddress: `${host}:${port + PEER_PORT_OFFSET}`,
    metricsListen: `${host}:${port + METRICS_PORT_OFFSET}`,
    consoleListen: `${host}:${port + CONSOLE_PORT_OFFSET}`,
    httpListen: `${host}:${port + HTTP_PORT_OFFSET}`,
  };
}

/**
 * Parses `--server` values, and throws if two servers would listen at the same address. The values
 * need not form a complete cluster.
 */
export function parseServerSpecs(texts: readonly string[], flags: ServiceFlags = {}): ServerSpec[] {
  const specs = texts.map((text) => parseServerSpec(text));
  const all = specs.flatMap((spec) => [
    spec.address,
    spec.peerAddress,
    spec.metricsListen,
    ...(flags.console ? [spec.consoleListen] : []),
    ...(flags.http ? [spec.httpListen] : []),
  ]);
  const twice = all.find((address, i) => all.indexOf(address) !== i);
  if (twice !== undefined) throw new MisuseError(`--server: two servers would listen at ${twice}`);
  return specs;
}

/**
 * Derives the zones from the servers. Only zones in the first server's city may lead, so that a
 * commit need not wait for a remote zone.
 */
function zonesOf(specs: readonly ServerSpec[]): NonNullable<ConfigInput['zones']> {
  const leading = specs[0]!.city;
  const cities = new Map(specs.map(({ zone, city }) => [zone, city]));
  for (const { zone, city } of specs) {
    if ((city === undefined) !== (leading === undefined)) {
      throw new MisuseError('--server: name the city of every server, or of none');
    }
    if (cities.get(zone) !== city) throw new MisuseError(`--server: zone ${zone} is in two cities`);
  }
  return [...cities].map(([name, city]) => ({
    name,
    city: city ?? 'home',
    leaderWeight: city === leading ? 1 : 0,
  }));
}

/** Checks a configuration that was made from flags. Throws `MisuseError`, headed by `what`. */
export function checkFromFlags(config: ConfigInput, what: string): void {
  try {
    checkConfig(config, what);
  } catch (cause) {
    throw new MisuseError((cause as Error).message, { cause });
  }
}
