import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { postgresFolder, startCluster } from '../../bench/peers/systems/postgres-cluster.ts';
import { rawServer } from '../../client/testing/bad-servers.ts';
import { preparePostgres } from '../../cmd/feed/postgres.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { FeedError } from '../../tools/feed/error.ts';
import { postgresTarget } from '../../tools/feed/postgres/target.ts';
import { forFile, tempFolder } from './support/defer.ts';

const has = (program: string, flag: string) => spawnSync(program, [flag]).status === 0;
const BIN = has('openssl', 'version') ? postgresFolder() : undefined;
const NEEDS = BIN === undefined ? ': needs the Debian packages postgresql and openssl' : '';
const BOUNCER = ['pgbouncer', '/usr/sbin/pgbouncer'].find((program) => has(program, '--version'));
const SOURCE = { clusterId: 'one', feedName: 'evenkeel', after: 0n };
const WITHIN_MS = 60_000;
const defer = forFile();

let folder: string;
let owner: { uid: number; gid: number };
let database: pg.Client;
/** The primary has TLS, and the standby has none. */
let ports: { primary: number; standby: number };

const KEY = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
const LEAF = `-x509 ${KEY} -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE`;
const CA = 'openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key';
const FILES = `
  openssl req -x509 ${KEY} -keyout ca.key -out ca.crt -subj /CN=bank
  openssl req -x509 ${KEY} -keyout other.key -out other.crt -subj /CN=other
  openssl req ${LEAF} -keyout server.key -out server.crt -subj /CN=127.0.0.1 -addext subjectAltName=DNS:db
  openssl req ${LEAF} -keyout plain.key -out holder.crt -subj /CN=holder
  openssl pkey -in plain.key -aes256 -passout pass:secret -out holder.key
  : > index; printf '[ca]\\ndefault_ca=c\\n[c]\\ndatabase=index\\ndefault_md=sha256\\ndefault_crl_days=1\\n' > ca.cnf
  ${CA} -gencrl -out empty.crl
  openssl ca -config ca.cnf -cert other.crt -keyfile other.key -gencrl -out other.crl
  cat other.crl empty.crl > both.crl
  ${CA} -revoke server.crt
  mkdir crls; ${CA} -gencrl -out crls/revoked.crl; openssl rehash crls
  printf '*:*:postgres:other:wrong\\n127.0.0.1:*:*:feed:p\\\\:w\\n' > pgpass; chmod 600 pgpass
  printf '%s\\n' 'hostssl all holder all cert' 'host all clear all password' 'hostnossl all secure all reject' \\
    'hostssl all plain all reject' 'host all all all scram-sha-256' > 0/pg_hba.conf`;

async function startPostgres(): Promise<void> {
  folder = tempFolder(defer);
  const { logins } = await startCluster(BIN!, {
    ...({ folder, replicas: 3, clients: undefined } as const),
    defer: (stop: () => unknown) =>
      defer(async () => {
        await stop();
      }),
    fail: () => {},
    signal: new AbortController().signal,
  });
  ports = { primary: logins[0]!.port, standby: logins[1]!.port };
  const { uid, gid } = statSync(folder);
  owner = { uid, gid };
  execFileSync('sh', ['-ec', FILES], { cwd: folder, stdio: 'pipe', ...owner });
  database = new pg.Client(logins[0]);
  await database.connect();
  defer(() => database.end());
  await database.query('set synchronous_commit = remote_apply');
  for (const user of ['feed', 'clear', 'secure', 'plain', 'holder', 'renewed'])
    await database.query(`create role ${user} login superuser password 'p:w'`);
  const files = { ssl_cert_file: 'server.crt', ssl_key_file: 'server.key', ssl_ca_file: 'ca.crt' };
  for (const [name, file] of Object.entries(files))
    await database.query(`alter system set ${name} = '${join(folder, file)}'`);
  await database.query('alter system set ssl = on');
  await database.query('select pg_reload_conf()');
  await until('TLS', WITHIN_MS, () => byPsql(filled('feed@P/postgres'), ENV) === 'TLS');
}

const ENV = { PGPASSWORD: 'p:w' };

/** P and S stand for the primary and the standby, and ./ for the folder of the files. */
const withFolder = (text: string) => text.replaceAll('./', `${folder}/`);
const filled = (text: string) =>
  `postgres://${withFolder(text)}`
    .replace(/\bP\b/, `127.0.0.1:${ports.primary}`)
    .replace(/\bS\b/, `127.0.0.1:${ports.standby}`);

function byPsql(address: string, env: Readonly<Record<string, string>>): string {
  const sql = 'select ssl from pg_stat_ssl where pid = pg_backend_pid()';
  const { status, stdout } = spawnSync(join(BIN!, 'psql'), ['-XAtw', address, '-c', sql], {
    env: { HOME: folder, ...env },
    encoding: 'utf8',
  });
  return status !== 0 ? 'refused' : stdout.trim() === 't' ? 'TLS' : 'plaintext';
}

let connections = 0;

async function byFeed(address: string, env: Readonly<Record<string, string>>): Promise<string> {
  connections += 1;
  const PGAPPNAME = `feed ${connections}`;
  try {
    const target = await postgresTarget(address, { env: { ...env, PGAPPNAME } })(SOURCE);
    const sql =
      'select ssl from pg_stat_ssl join pg_stat_activity using (pid) where application_name = $1';
    const { rows } = await database.query(sql, [PGAPPNAME]);
    await target.close();
    return rows[0].ssl ? 'TLS' : 'plaintext';
  } catch (error) {
    if (error instanceof FeedError) return 'refused';
    throw error;
  }
}

const FULL = 'sslmode=verify-full&sslrootcert=./ca.crt';

describe.skipIf(BIN === undefined)(`the address of PostgreSQL${NEEDS}`, () => {
  beforeAll(startPostgres, 4 * WITHIN_MS);

  it.each<[string, string, Record<string, string>?]>([
    ['TLS', 'feed@P/postgres'],
    ['plaintext', 'feed@P/postgres?sslmode=disable'],
    ['plaintext', 'feed@P/postgres?sslmode=allow'],
    ['TLS', 'secure@P/postgres?sslmode=allow'],
    ['plaintext', 'plain@P/postgres'],
    ['TLS', 'feed@P/postgres?sslmode=require'],
    ['refused', 'plain@P/postgres?sslmode=require'],
    ['refused', 'feed@S/postgres?sslmode=require'],
    ['refused', 'feed@P/postgres?sslmode=require&sslrootcert=./other.crt'],
    ['refused', 'feed@P/postgres?sslmode=verify-ca'],
    ['refused', 'feed@P/postgres?sslmode=verify-full'],
    ['TLS', `feed@P/postgres?${FULL}`],
    ['TLS', `feed@P/postgres?${FULL}&host=db&hostaddr=127.0.0.1`],
    ['refused', `feed@P/postgres?${FULL}&host=other&hostaddr=127.0.0.1`],
    ['TLS', `feed@P/postgres?${FULL}&host=other&hostaddr=127.0.0.1&sslmode=verify-ca`],
    ['TLS', 'feed@P/postgres', { PGSSLMODE: 'verify-full', PGSSLROOTCERT: './ca.crt' }],
    ['refused', 'feed@P/postgres', { PGSSLMODE: 'verify-full', PGSSLROOTCERT: './other.crt' }],
    ['TLS', `feed@P/postgres?${FULL}&sslcrl=./both.crl`],
    ['refused', `feed@P/postgres?${FULL}&sslcrl=./other.crl`],
    ['refused', `feed@P/postgres?${FULL}&sslcrl=./crls/revoked.crl`],
    ['refused', `feed@P/postgres?${FULL}&sslcrldir=./crls`],
    ['TLS', 'holder@P/postgres?sslcert=./holder.crt&sslkey=./holder.key&sslpassword=secret'],
    ['refused', 'holder@P/postgres?sslmode=require'],
    ['TLS', 'feed@P/postgres?channel_binding=require'],
    ['TLS', 'clear@P/postgres'],
    ['refused', 'clear@P/postgres?channel_binding=require'],
    ['refused', 'plain@P/postgres', { PGCHANNELBINDING: 'require' }],
    ['refused', 'feed@P/postgres?sslmod=verify-full'],
    ['refused', 'feed:wrong@P/postgres'],
    ['refused', 'feed@P/postgres', { PGPASSWORD: '' }],
    ['TLS', 'feed@P/postgres', { PGPASSWORD: '', PGPASSFILE: './pgpass' }],
    ['refused', 'feed@P/postgres?options=-c%20no_such=1'],
    ['TLS', 'feed@127.0.0.1:1,S,P/postgres?target_session_attrs=read-write'],
  ])('is %s for psql and the feed alike: %s %o', async (expected, text, more = {}) => {
    const given = Object.entries(more).map(([name, value]) => [name, withFolder(value)]);
    const [address, env] = [filled(text), { ...ENV, ...Object.fromEntries(given) }];
    expect([byPsql(address, env), await byFeed(address, env)]).toEqual([expected, expected]);
  });

  it.each([
    'sslrootcert=./other.crt',
    'sslmode=require&sslrootcert=./missing.crt',
    `${FULL}&sslcrl=./missing.crl`,
    'sslmode=require&sslcrl=./crls/revoked.crl',
  ])('is refused where libpq would drop a check: %s', async (query) => {
    expect(await byFeed(filled(`feed@P/postgres?${query}`), ENV)).toBe('refused');
  });

  it.each([
    ['feed@P/postgres', 'does not check its name'],
    ['feed@P/postgres?sslmode=require', 'does not check its name'],
    ['feed@P/postgres?sslmode=verify-ca&sslrootcert=./ca.crt', 'does not check its name'],
    ['feed@P/postgres?sslmode=allow', 'in plaintext'],
    ['plain@P/postgres', 'in plaintext'],
    ['feed@P/postgres?sslmode=disable', null],
    [`feed@P/postgres?${FULL}`, null],
  ])('%s has the warning %j', async (text, warning) => {
    const warnings: string[] = [];
    const onWarning = (one: string) => warnings.push(one);
    await (await postgresTarget(filled(text), { env: ENV, onWarning })(SOURCE)).close();
    expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
  });

  it("takes libpq's files from the home folder", async () => {
    const HOME = tempFolder(onTestFinished);
    mkdirSync(join(HOME, '.postgresql'));
    execFileSync('cp', [join(folder, 'ca.crt'), join(HOME, '.postgresql/root.crt')]);
    execFileSync('cp', [join(folder, 'pgpass'), join(HOME, '.pgpass')]);
    const address = filled('feed@P/postgres?sslmode=verify-ca');
    expect(await byFeed(address, { HOME })).toBe('TLS');
    chmodSync(join(HOME, '.pgpass'), 0o644);
    expect(await byFeed(address, { HOME })).toBe('refused');
  });

  it('passes over a silent host, and keeps trying while none takes writes', async () => {
    const silent = await rawServer(onTestFinished);
    expect(await byFeed(filled(`feed@${silent},P/postgres?connect_timeout=4`), ENV)).toBe('TLS');
    await expect(byFeed(filled('feed@S/postgres'), ENV)).rejects.toThrow('is read-only');
  });

  it('reads a renewed password at the next opening', async () => {
    const passwordFile = join(tempFolder(onTestFinished), 'password');
    writeFileSync(passwordFile, 'p:w\n');
    const open = preparePostgres(filled('renewed@P/postgres'), { passwordFile });
    await (await open(SOURCE)).close();
    await database.query("alter role renewed password 'second'");
    await expect(open(SOURCE)).rejects.toMatchObject({ code: 'access_denied' });
    writeFileSync(passwordFile, 'second\n');
    await (await open(SOURCE)).close();
  });

  const needs = BOUNCER === undefined ? ': needs the Debian package pgbouncer' : '';
  it.skipIf(BOUNCER === undefined)(
    `works through PgBouncer, and ends at its refusals${needs}`,
    async () => {
      const [port] = await freePorts(1);
      const target = `host=127.0.0.1 port=${ports.primary}`;
      writeFileSync(join(folder, 'users'), '"feed" "p:w"\n');
      writeFileSync(
        join(folder, 'bouncer.ini'),
        `[databases]\npostgres = ${target}\ngone = ${target}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_type = scram-sha-256\nauth_file = users\npool_mode = transaction\n`,
      );
      const bouncer = spawn(BOUNCER!, ['bouncer.ini'], { cwd: folder, stdio: 'ignore', ...owner });
      onTestFinished(() => void bouncer.kill('SIGKILL'));
      const through = (login: string, name: string) =>
        `postgres://${login}@127.0.0.1:${port}/${name}`;
      await until(
        'PgBouncer',
        WITHIN_MS,
        () => byPsql(through('feed', 'postgres'), ENV) !== 'refused',
      );
      const warnings: string[] = [];
      const open = (login: string, name: string) =>
        postgresTarget(through(login, name), {
          env: ENV,
          onWarning: (text) => warnings.push(text),
        })(SOURCE);
      await (await open('feed', 'postgres')).close();
      expect(warnings).toEqual([expect.stringMatching(`^127.0.0.1:${port} .* in plaintext`)]);
      for (const [login, name] of [
        ['feed:wrong', 'postgres'],
        ['nobody', 'postgres'],
        ['feed', 'unknown'],
        ['feed', 'gone'],
      ] as const) {
        await expect(open(login, name)).rejects.toMatchObject({ code: 'access_denied' });
      }
    },
  );
});
