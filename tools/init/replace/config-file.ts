import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Topology } from '../../../client/index.ts';
import { checkConfig, type ServerConfig } from '../../../server/system/config/config.ts';
import type { ServerRow } from '../../../server/system/config/servers.ts';
import { replaceOwned } from '../../../server/system/files/atomic-file.ts';
import { readJsonFile } from '../../../server/system/text/text-file.ts';
import { MisuseError } from '../../terminal/exit.ts';

type Members = Pick<Topology, 'servers' | 'zones' | 'roster'>;

/**
 * Throws `MisuseError` unless this process can change the server's id by rewriting the
 * configuration `file`.
 */
export function assertRewritable(file: string, config: ServerConfig): void {
  const { server, servers } = readJsonFile(file) as Partial<ServerConfig>;
  if (server !== config.server || servers === undefined) {
    throw new MisuseError(
      `${file} must contain 'server' and 'servers', because this command can't rewrite environment variables`,
    );
  }
  const folder = dirname(realpathSync(file));
  try {
    accessSync(folder, constants.W_OK);
  } catch (cause) {
    const text = `${file} must be rewritten, and ${folder} is read-only for you: run this as root. If it is a read-only mount, give a copy of the file and --data-deleted, and install the copy with --start`;
    throw new MisuseError(text, { cause });
  }
}

/**
 * Atomically rewrites a replaced server's configuration file, so that it joins the cluster as the
 * new member `id`. The lists of servers and zones are updated from `now`, because the server must
 * be able to reach the current leader. All other settings, and the file's owner and mode, are kept.
 */
export function rewriteConfig(file: string, config: ServerConfig, id: number, now: Members): void {
  const servers = now.servers.map((member, i): ServerRow => {
    const { zone, address, peerAddress } = member;
    // A replacement server has the address and certificate of the one that it replaced.
    const existing = config.servers.find((row) => row.peerAddress === peerAddress);
    const certName = now.roster?.certNames[i] ?? existing?.certName;
    const isNamed = config.tls !== undefined && certName !== undefined;
    return { id: member.id, zone, address, peerAddress, ...(isNamed && { certName }) };
  });
  const zones = now.zones.map(({ name, city, leaderWeight }) => {
    // A server of release 0.1.0 reports no city.
    const cityHere = config.zones.find((zone) => zone.name === name)?.city;
    return { name, city: city || (cityHere ?? name), leaderWeight };
  });
  const changes = { server: id, join: true, zones, servers };
  checkConfig({ ...config, ...changes }, file);
  updateConfigFile(file, changes);
}

/** Atomically replaces some fields of a configuration file, and keeps its owner and mode. */
export function updateConfigFile(file: string, changes: object): void {
  const path = realpathSync(file);
  const model = statSync(path);
  const text = JSON.stringify({ ...(readJsonFile(path) as object), ...changes }, null, 2);
  replaceOwned(path, `${text}\n`, model, model.mode);
}
