import { expect, test } from 'vitest';
import { parseAddress } from './address.ts';

const hostsOf = (text: string, env = {}) =>
  parseAddress(`postgres://${text}`, env).hosts.map(({ name, port }) => `${name} ${port}`);

test.each([
  ['a@one:1,two,[::1]:3/bank', {}, ['one 1', 'two 5432', '::1 3']],
  ['a@one/bank', { PGHOST: 'other', PGPORT: '7' }, ['one 7']],
  ['a@/bank', { PGHOST: 'one,two', PGPORT: '7' }, ['one 7', 'two 7']],
  ['a@one:1/bank?host=two,three&port=2,3', {}, ['two 2', 'three 3']],
  ['a@%2Frun%2Fpostgresql/bank', {}, ['/run/postgresql 5432']],
  ['a@', {}, ['localhost 5432']],
])('the hosts of %s with %o', (text, env, hosts) => {
  expect(hostsOf(text, env)).toEqual(hosts);
});

test('the address overrides the environment, and is decoded as libpq does', () => {
  const env = { PGUSER: 'other', PGDATABASE: 'bank', PGSSLMODE: 'disable', PGDATA: '/data' };
  expect(
    parseAddress('postgresql://a%40b:c+%2F:d@db?ssl=true&options=-c%20a=b+c', env),
  ).toMatchObject({
    user: 'a@b',
    password: 'c+/:d',
    database: 'bank',
    tls: { mode: 'require' },
    serverOptions: '-c a=b+c',
  });
});

test.each([
  ['sslmode=verify-full&ssl=true', {}, 'verify-full'],
  ['ssl=true', { PGSSLMODE: 'verify-full' }, 'verify-full'],
  ['sslrootcert=ca.crt', {}, 'verify-full'],
  ['sslrootcert=ca.crt', { PGSSLMODE: 'disable' }, 'verify-full'],
  ['sslrootcert=ca.crt', { PGSSLMODE: 'verify-ca' }, 'verify-ca'],
  ['sslrootcert=ca.crt&sslmode=prefer', {}, 'prefer'],
  ['sslcert=own.crt&sslkey=own.key', {}, 'require'],
  ['password=aGk=', {}, 'prefer'],
])('%s with %o has sslmode=%s', (query, env, mode) => {
  expect(parseAddress(`postgres://a@db/bank?${query}`, env).tls.mode).toBe(mode);
});

test('all hosts are tried within the timeout for opening the target', () => {
  expect(parseAddress('postgres://a@1,2,3,4,5,6?connect_timeout=0', {}).hostMs).toBe(15_000);
});

test.each([
  ['?sslmod=verify-full', {}, '"sslmod" is not an option'],
  ['?sslmode', {}, 'NAME=VALUE'],
  ['?application_name=a?sslmode=verify-full', {}, 'with "&" between two'],
  ['?password=hunter2;sslmode=verify-full', {}, 'with "&" between two'],
  ['?options=-c%20search_path=a?sslmode=verify-full', {}, 'with "&" between two'],
  ['?sslmode=', {}, 'sslmode (or PGSSLMODE) is ""'],
  ['?sslmode=no-verify', {}, 'is "no-verify"'],
  ['?ssl=1', {}, '"ssl" is not an option'],
  ['?constructor=1', {}, 'not an option'],
  ['?service=reports', {}, '"service" is not an option'],
  ['?gssencmode=require', {}, 'gssencmode'],
  ['?target_session_attrs=standby', {}, 'only any, read-write, primary'],
  ['?channel_binding=require&sslmode=disable', {}, 'needs TLS'],
  ['?sslrootcert=system&sslmode=require', {}, 'needs sslmode=verify-full'],
  ['?sslnegotiation=direct', {}, 'needs sslmode=require'],
  ['?ssl_min_protocol_version=TLSv1.3&ssl_max_protocol_version=tlsv1.2', {}, 'is above'],
  ['?require_auth=md5,!password', {}, 'require_auth takes'],
  ['?connect_timeout=5s', {}, 'whole number'],
  ['?port=1,2', {}, '2 ports for 1 hosts'],
  ['?hostaddr=db', {}, 'IP addresses'],
  ['?user=a%00options', {}, '%00'],
  ['%zz', {}, 'begins no escape'],
  ['', { PGSSLMODE: 'verify_full' }, 'is "verify_full"'],
  ['', { PGSSLMOD: 'verify-full' }, 'PGSSLMOD:'],
  ['', { PGSERVICE: 'reports' }, 'PGSERVICE'],
  ['', { PGREQUIRESSL: '1' }, 'PGREQUIRESSL'],
])('%s with %o is refused, without the password', (rest, env, problem) => {
  const parse = () => parseAddress(`postgres://reports:hunter2@db/bank${rest}`, env);
  expect(parse).toThrow(expect.objectContaining({ code: 'unknown_target' }));
  expect(parse).toThrow(problem);
  expect(parse).not.toThrow(/hunter2/);
});
