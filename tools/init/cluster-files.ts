import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hostAndPort } from '../../client/connection/address.ts';
import { INSTALL_SCRIPT } from '../../package/files.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { writeAtomic, writeAtomicText } from '../../server/system/files/atomic-file.ts';
import { issueCa, issueClient, issueServer } from '../../server/system/tls/issue.ts';
import { certNameOf, tlsFilesIn } from '../../server/system/tls/names.ts';
import { writePair } from '../../server/system/tls/pem.ts';
import { isIssued, type LayoutFlags, SECRET_FILE, SERVER_PAIR } from './configs.ts';
import { JOBS_FOLDER, writeJobFiles } from './job-files.ts';
import { INSTALL_FILE, systemdUnitFor, UNIT_FILE } from './systemd-unit.ts';
import { tokenFilesOf } from './tokens.ts';

export const CONFIG_FILE = 'config.json';
export const CLIENT_FILE = 'client.json';
export const CERTS_FOLDER = 'certs';

const NO_UNIT =
  'no systemd unit was written: it needs --config-dir and --data-dir as absolute paths of letters, digits and ._@+-';

/** Returns the servers of a new cluster, each with the folder under `root` for its files. */
export function serverFolders(root: string, configs: readonly ConfigInput[]) {
  return configs[0]!.servers.map((server) => ({
    ...server,
    folder: join(root, `${server.zone}-${server.id}`),
  }));
}

/**
 * Returns the names for a server's certificate: its member name, its host, and then the names that
 * all servers share.
 */
export function namesOf(
  { id, address }: { readonly id: number; readonly address: string },
  shared: readonly string[] = [],
): [string, ...string[]] {
  return [certNameOf(id), hostAndPort(address).host, ...new Set(shared)];
}

/**
 * Writes a new cluster's CA and certificates, and a folder of files for each server and job. On failure,
 * removes the folders that it has created.
 */
export function writeClusterFiles(
  root: string,
  configs: readonly ConfigInput[],
  flags: LayoutFlags,
  secret: string,
): void {
  const servers = serverFolders(root, configs);
  const unit = systemdUnitFor(flags.configDir, flags.dataDir);
  const administrators = flags.administrator.filter(isIssued);
  const tokenFiles = tokenFilesOf(flags);
  mkdirSync(root, { recursive: true });
  const made: string[] = [];
  try {
    const certs = join(root, CERTS_FOLDER);
    mkdirSync(certs);
    made.push(certs);
    const ca = issueCa(`Evenkeel CA ${configs[0]!.clusterId}`);
    const caFiles = tlsFilesIn(certs, 'ca');
    writePair(ca, caFiles);
    for (const name of administrators) writePair(issueClient(ca, name), tlsFilesIn(certs, name));
    for (const [i, { id, folder, address }] of servers.entries()) {
      mkdirSync(folder);
      made.push(folder);
      writeAtomic(folder, CONFIG_FILE, configs[i]);
      writeAtomicText(folder, SECRET_FILE, secret, 0o600);
      if (unit !== null) {
        writeAtomicText(folder, UNIT_FILE, unit);
        copyFileSync(INSTALL_SCRIPT, join(folder, INSTALL_FILE));
      }
      for (const [name, text] of tokenFiles) writeAtomicText(folder, name, text);
      const files = tlsFilesIn(folder, SERVER_PAIR);
      writePair(issueServer(ca, namesOf({ id, address }, flags.host)), files);
      copyFileSync(caFiles.certFile, files.caFile);
    }
    made.push(join(root, JOBS_FOLDER));
    writeJobFiles(join(root, JOBS_FOLDER), configs, ca);
    writeAtomic(root, CLIENT_FILE, {
      servers: servers.map(({ address }) => address),
      tls: tlsFilesIn(CERTS_FOLDER, administrators[0]!),
    });
  } catch (error) {
    for (const folder of made) rmSync(folder, { recursive: true, force: true });
    throw error;
  }
  if (unit === null) console.error(NO_UNIT);
}
