import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { until } from '../../../live/until.ts';
import { outputOf, serve } from './programs.ts';
import { type Site, WAIT_MS_MAX } from './system.ts';

const DEBIAN_FOLDER = '/usr/lib/postgresql';
const HOST = '127.0.0.1';
const USER = 'postgres';

const SETTINGS = `
listen_addresses = '${HOST}'
unix_socket_directories = ''
fsync = on
synchronous_commit = on
shared_buffers = 1GB
work_mem = 64MB
min_wal_size = 1GB
max_wal_size = 16GB
checkpoint_timeout = 1h
random_page_cost = 1.1
jit = off
# Servers are paused while other systems have their turns.
wal_sender_timeout = 0
wal_receiver_timeout = 0
`;

/**
 * Returns the folder of PostgreSQL's programs: from PATH, or else Debian's newest version.
 * Undefined if it is not installed.
 */
export function postgresFolder(): string | undefined {
  const versions = existsSync(DEBIAN_FOLDER) ? readdirSync(DEBIAN_FOLDER) : [];
  const debian = versions
    .sort((a, b) => Number(b) - Number(a))
    .map((version) => join(DEBIAN_FOLDER, version, 'bin'));
  return [...(process.env.PATH ?? '').split(delimiter), ...debian].find((folder) =>
    ['initdb', 'postgres', 'pg_isready'].every((name) => existsSync(join(folder, name))),
  );
}

/**
 * Creates and starts a PostgreSQL primary and its standbys in the site's folder, and waits until
 * all accept connections.
 */
export async function startCluster(bin: string, site: Site) {
  const password = randomUUID();
  const passwordFile = join(site.folder, 'password');
  writeFileSync(passwordFile, password, { mode: 0o600 });
  const asOwner = await handOver(site.folder);
  const folders = Array.from({ length: site.replicas }, (_, i) => join(site.folder, `${i}`));
  const [primary, ...standbys] = folders as [string, ...string[]];
  const access = [`--username=${USER}`, '--auth=scram-sha-256', `--pwfile=${passwordFile}`];
  await outputOf([
    ...asOwner,
    join(bin, 'initdb'),
    ...access,
    '--no-locale',
    '--data-checksums',
    primary,
  ]);
  const configure = (folder: string, text: string) =>
    appendFileSync(join(folder, 'postgresql.conf'), `${text}\n`);
  configure(primary, SETTINGS);
  for (const standby of standbys) await outputOf(['cp', '-a', primary, standby]);
  const ports = await freePorts(site.replicas);
  for (const standby of standbys) {
    configure(
      standby,
      `primary_conninfo = 'host=${HOST} port=${ports[0]} user=${USER} password=${password}'`,
    );
    configure(standby, 'wal_retrieve_retry_interval = 100ms');
    await outputOf([...asOwner, 'touch', join(standby, 'standby.signal')]);
  }
  if (standbys.length > 0) configure(primary, "synchronous_standby_names = 'ANY 1 (*)'");
  const pids = folders.map((folder, i) => {
    const command = [...asOwner, join(bin, 'postgres'), '-D', folder, '-p', `${ports[i]}`];
    return serve(site, `postgres-${i}`, command, 'SIGQUIT');
  });
  for (const port of ports) {
    await until('PostgreSQL to start', WAIT_MS_MAX, () => {
      site.signal.throwIfAborted();
      return outputOf([join(bin, 'pg_isready'), '-h', HOST, '-p', `${port}`]).then(
        () => true,
        () => false,
      );
    });
  }
  const logins = ports.map((port) => ({
    host: HOST,
    port,
    user: USER,
    password,
    database: USER,
    ssl: false,
  }));
  return { pids, folders, logins };
}

/**
 * PostgreSQL refuses to run as root, so as root this gives the folder to `nobody`. Returns the
 * command prefix that runs a program as the folder's owner.
 */
async function handOver(folder: string): Promise<string[]> {
  if (process.getuid?.() !== 0) return [];
  const group = await outputOf(['id', '-g', 'nobody']);
  await outputOf(['chown', '-R', `nobody:${group}`, folder]);
  return ['setpriv', '--reuid=nobody', `--regid=${group}`, '--clear-groups'];
}
