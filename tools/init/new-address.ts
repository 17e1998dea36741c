import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { basename, dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterServer } from '../../client/index.ts';
import { OWN_ADDRESS_FIELDS } from '../../server/system/config/checks.ts';
import { checkConfig, loadConfig, type ServerConfig } from '../../server/system/config/config.ts';
import { certNameOf } from '../../server/system/config/servers.ts';
import { hostAndPort } from '../../server/system/net/host-and-port.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { readCertificates } from '../../server/system/tls/pem.ts';
import { MisuseError } from '../terminal/exit.ts';
import { editAddressFiles } from './address-files.ts';
import { updateConfigFile } from './replace/config-file.ts';

/** Returns the address with another host, which is an IPv6 address only in brackets. */
export function withHost(address: string, host: string): string {
  return `${host}:${hostAndPort(address).port}`;
}

/**
 * Gives server `moved` its new addresses in these configuration files, one of which must be its own.
 * Throws `MisuseError` before any file is changed.
 */
export async function rewriteAddresses(
  files: readonly string[],
  moved: ClusterServer,
  clusterId: string,
): Promise<void> {
  const configs = files.map((file) => ({ file, config: loadConfig(file) }));
  const foreign = configs.find(({ config }) => config.clusterId !== clusterId);
  if (foreign !== undefined) throw new MisuseError(`${foreign.file} belongs to another cluster`);
  const own = configs.find(({ config }) => config.server === moved.id);
  if (own === undefined) throw new MisuseError(`--config: give the file of server ${moved.id} too`);
  await assertCertificateHas(own.file, own.config, hostAndPort(moved.address).host);
  const updates = configs.map(({ file, config }) => {
    const stored = readJsonFile(file) as Partial<ServerConfig>;
    const changes = changesOf(file, stored, moved, config.server === moved.id);
    checkConfig({ ...config, ...changes }, file);
    return { file, changes, isDone: isDeepStrictEqual(stored, { ...stored, ...changes }) };
  });
  rewriteClientFiles(dirname(dirname(resolve(own.file))), own.config, moved);
  for (const { file, changes, isDone } of updates) if (!isDone) updateConfigFile(file, changes);
}

/** Replaces the server's addresses in the client files and Prometheus's configuration, if `root` is a folder of `init`. */
function rewriteClientFiles(root: string, own: ServerConfig, moved: ClusterServer): void {
  const { address } = own.servers.find(({ id }) => id === moved.id)!;
  const host = moved.address.replace(/:\d+$/, '');
  const move = (text: string, old: string) =>
    text.replaceAll(`"${old}"`, `"${withHost(old, host)}"`);
  editAddressFiles(root, (text) => move(move(text, address), own.metricsListen ?? address));
}

function changesOf(
  file: string,
  stored: Partial<ServerConfig>,
  { id, address, peerAddress }: ClusterServer,
  isOwn: boolean,
): Partial<ServerConfig> {
  if (stored.servers === undefined)
    throw new MisuseError(
      `${file} must contain 'servers', because this command can't rewrite environment variables`,
    );
  const former = stored.servers.find((row) => row.id === id);
  if (former === undefined) return {};
  const moved = { ...former, address, peerAddress };
  if (stored.tls !== undefined) moved.certName = certNameOf(former);
  const formerHosts = [former.address, former.peerAddress].map((one) => hostAndPort(one).host);
  const listeners = (isOwn ? OWN_ADDRESS_FIELDS : []).flatMap((field) => {
    const listen = stored[field];
    if (listen === undefined || !formerHosts.includes(hostAndPort(listen).host)) return [];
    return [[field, withHost(listen, address.replace(/:\d+$/, ''))]];
  });
  const servers = stored.servers.map((row) => (row === former ? moved : row));
  return { ...Object.fromEntries(listeners), servers };
}

async function assertCertificateHas(
  file: string,
  { tls }: ServerConfig,
  host: string,
): Promise<void> {
  if (tls === undefined) return;
  // In the folder of `init`, the configuration has the paths of the server's machine.
  const beside = join(dirname(file), basename(tls.certFile));
  const certFile = existsSync(beside) ? beside : tls.certFile;
  const [certificate] = await readCertificates(certFile);
  if (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) return;
  throw new MisuseError(
    `clients would not trust the server at ${host}: first run 'evenkeel cert renew ${certFile} --host ${host}'`,
  );
}
