import { X509Certificate } from 'node:crypto';
import {
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { renew } from '../cert/make.ts';
import { register } from './init.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'evenkeel-init-'));
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  return () => {
    log.mockRestore();
    rmSync(root, { recursive: true });
  };
});

async function init(folder: string, flags: string): Promise<void> {
  const program = new Command().exitOverride();
  register(program);
  await program.parseAsync(['init', join(root, folder), ...flags.split(/[\s\\]+/)], {
    from: 'user',
  });
}

const read = (path: string) => readFileSync(join(root, path), 'utf8');
const config = (folder: string) => JSON.parse(read(`${folder}/config.json`));

it('writes the three configurations that the manual shows', async () => {
  const page = (path: string) =>
    readFileSync(new URL(`../../docs/${path}`, import.meta.url), 'utf8');
  const manual = page('operate/deploy.md');
  const [, flags] = /evenkeel init retail (.*?[^\\])\n/s.exec(manual)!;
  const [, first] = /```json(.*?)```/s.exec(page('reference/configuration.md'))!;
  await init('retail', flags!);
  const { clusterId } = config('retail/hz1-1');
  const copied = [...manual.matchAll(/scp -r (retail\/\S+-(\d)) root@(\S+):/g)];
  expect(copied).toHaveLength(3);
  for (const [, folder, server, host] of copied) {
    const own = { clusterId, server: Number(server), metricsListen: `${host}:7431` };
    expect(config(folder!)).toEqual({ ...JSON.parse(first!), ...own });
  }
});

it('writes folders for the jobs, which work wherever they are copied', async () => {
  await init('new', '--server a=10.0.0.1 --server b=10.0.0.2 --server c=10.0.0.3');
  const ca = new X509Certificate(read('new/certs/ca.crt'));
  for (const job of ['backup', 'day-close', 'prometheus']) {
    const certificate = new X509Certificate(read(`new/jobs/${job}/${job}.crt`));
    expect([certificate.subject, certificate.verify(ca.publicKey)]).toEqual([`CN=${job}`, true]);
    expect(read(`new/jobs/${job}/ca.crt`)).toBe(read('new/certs/ca.crt'));
  }
  expect(JSON.parse(read('new/jobs/backup/client.json'))).toEqual({
    servers: ['10.0.0.1:7401', '10.0.0.2:7401', '10.0.0.3:7401'],
    tls: { caFile: 'ca.crt', certFile: 'backup.crt', keyFile: 'backup.key' },
  });
  expect(read('new/jobs/day-close/evenkeel-day-close.timer')).toContain('OnCalendar');
  expect(read('new/jobs/prometheus/prometheus.yml')).toContain('"10.0.0.3:7431"');
});

it("writes only certificates that the manual's command renews", async () => {
  await init('retail', '--administrator ann --server a=10.0.0.1');
  const manual = readFileSync(new URL('../../docs/operate/security.md', import.meta.url), 'utf8');
  const [patterns] = /(?<=^ {4}evenkeel cert renew ).*/m.exec(manual)!;
  const find = (pattern: string) => globSync(pattern, { cwd: root });
  const before = new Map(find('retail/**/*.crt').map((file) => [file, read(file)]));
  const files = patterns.split(' ').flatMap(find);
  await renew(
    files.map((file) => join(root, file)),
    { days: '365', host: [] },
  );
  expect(before.size).toBe(10);
  for (const [file, text] of before)
    expect(read(file) === text, file).toBe(file.endsWith('ca.crt'));
});

const inZones = (...zones: string[]) =>
  zones.map((zone, i) => `--server ${zone}=10.0.0.${i + 1}`).join(' ');

it.each([
  [inZones('a'), 4, 3],
  [inZones('a', 'a', 'a'), 4, 3],
  [inZones('a', 'b', 'c'), 4, 3],
  [inZones('a', 'a', 'b', 'b', 'c'), 4, 3],
  [inZones('a', 'a', 'b', 'b', 'c', 'c'), 5, 3],
  [`${inZones('a', 'a', 'b', 'b', 'c', 'c')} --copies 5`, 4, 3],
  [inZones(...'aaabbbccc'.split('')), 6, 3],
  [inZones(...'aaabbbc'.split('')), 4, 3],
  [`${inZones(...'aaabbbccc'.split(''))} --spare-units 3`, 4, 3],
  [`${inZones('a')} --units 4`, 4, undefined],
  [`${inZones('a')} --spare-units 0`, 4, undefined],
])('with %s makes %i units, of which %s are spare', async (flags, units, spareUnits) => {
  await init('new', flags);
  const made = config('new/a-1');
  expect([made.units, made.spareUnits]).toEqual([units, spareUnits]);
});

it('says what the units allow, and advises even ones for more accounts than a machine holds', async () => {
  const said = () => vi.mocked(console.log).mock.lastCall![0];
  await init('small', `${inZones('a')} --accounts 1000000`);
  expect(said()).toContain('1 busy unit and 3 spare ones: can use up to 4 servers in each zone');
  expect(said()).toContain('needs up to 5 GiB of memory.\n');
  await init('large', `${inZones('a')} --accounts 150000000`);
  expect(said()).toMatch(
    /needs up to 216 GiB of memory.* --units 11 --spare-units 3, .* 8 servers/,
  );
  await init('enough', `${inZones('a')} --accounts 150000000 --units 8`);
  expect(said()).toContain(
    'needs up to 164 GiB of memory. To need less on each machine, plan for 8 servers',
  );
  expect(said()).not.toContain('full replica');
  const zones = ['rome/a', 'rome/b', 'oslo/c'].flatMap((zone) => Array<string>(8).fill(zone));
  await init('cities', `${inZones(...zones)} --accounts 150000000`);
  expect(said()).toMatch(/needs up to 30 GiB of memory\. .* full replica .* needs 164 GiB/);
});

it.each([
  [
    '--accounts 9000000000',
    /--units 13 --spare-units 3, and plan for 10 servers .* at most 32 servers/,
  ],
  ['--spare-units 255 --accounts 50000000', /run init again with --units 256 --spare-units 253,/],
  ['--spare-units 3 --accounts 39000000', /run init again with --units 5 --spare-units 3\./],
])('with %s advises only what is possible and still missing', async (flags, advice) => {
  await init('new', `${inZones(...'aabbcc'.split(''))} ${flags}`);
  expect(vi.mocked(console.log).mock.lastCall![0]).toMatch(advice);
});

it('draws an id and a private secret for each cluster, and never writes over them', async () => {
  await init('one', '--server a=[::1]');
  await init('two', '--server a=[::1]');
  const file = 'one/a-1/audit-secret.txt';
  const secret = read(file);
  expect(secret).not.toBe(read('two/a-1/audit-secret.txt'));
  expect(config('one/a-1').clusterId).not.toBe(config('two/a-1').clusterId);
  expect(statSync(join(root, file)).mode & 0o777).toBe(0o600);
  await expect(init('one', '--server a=[::1]')).rejects.toThrow('is not an empty folder');
  expect(read(file)).toBe(secret);
});

it('gives each machine the systemd unit of deploy/, which starts its configuration', async () => {
  const shipped = new URL('../../deploy/systemd/evenkeel.service', import.meta.url);
  await init('usual', '--server a=[::1]');
  expect(read('usual/a-1/evenkeel.service')).toBe(readFileSync(shipped, 'utf8'));
  await init('other', '--server a=[::1] --config-dir /opt/ledger --data-dir /srv/books');
  const unit = read('other/a-1/evenkeel.service');
  expect(unit).toContain(' --config /opt/ledger/config.json\n');
  expect(unit).toContain('\nReadWritePaths=/srv/books\n');
  expect(unit).toContain('\nRequiresMountsFor=/opt/ledger /srv/books\n');
});

it.each(['data', '/srv/100%', '/srv/../books'])('writes no systemd unit for %s', async (dir) => {
  const error = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => error.mockRestore());
  await init('new', `--server a=[::1] --data-dir ${dir}`);
  expect(error.mock.calls).toEqual([[expect.stringContaining('no systemd unit')]]);
  expect(readdirSync(join(root, 'new/a-1'))).not.toContain('evenkeel.service');
});

it.each([
  ['localhost', '[CITY/]ZONE=HOST'],
  ['a=localhost:65500', 'the port'],
  ['a=0.0.0.0', 'at which others reach'],
  ['..=localhost', 'must be a-z'],
  ['a=localhost b=localhost:7402', 'use three zones'],
  ['a=localhost a=localhost:7431', 'two servers would listen at localhost:7431'],
  ['x/a=localhost y/a=localhost:7402', 'zone a is in two cities'],
  ['x/a=localhost b=localhost:7402', 'of every server, or of none'],
])('refuses the servers %s, and writes nothing', async (places, why) => {
  const act = init('new', places.replace(/\S+/g, '--server $&'));
  await expect(act).rejects.toThrow(MisuseError);
  await expect(act).rejects.toThrow(why);
  expect(readdirSync(root)).toEqual([]);
});

it('adds the files of a server that joins in a new zone, and refuses what could not join', async () => {
  await init('bank', '--server a/a1=10.0.0.1 --server a/a2=10.0.0.2 --server b/b1=10.0.0.3');
  await expect(init('bank', '--join c1=10.0.0.4')).rejects.toThrow('name its city');
  await expect(init('bank', '--join c/c1=10.0.0.4 --id 3')).rejects.toThrow('never used again');
  await expect(init('bank', '--join c/c1=10.0.0.3')).rejects.toThrow(
    /server 3 has the address.*--id 4/s,
  );
  await expect(init('none', '--join c/c1=10.0.0.4')).rejects.toThrow('is not a folder');
  await init('bank', '--join c/c1=10.0.0.4');
  const { clusterId, zones } = config('bank/a1-1');
  expect(config('bank/c1-4')).toMatchObject({
    clusterId,
    server: 4,
    join: true,
    zones: [...zones, { name: 'c1', city: 'c', leaderWeight: 0 }],
  });
  expect(readdirSync(join(root, 'bank/c1-4'))).toEqual(readdirSync(join(root, 'bank/a1-1')));
  expect(statSync(join(root, 'bank/c1-4/audit-secret.txt')).mode & 0o777).toBe(0o600);
});

it('gives the clients and Prometheus the addresses of each server that joins', async () => {
  await init('bank', '--server a/a1=10.0.0.1 --server a/a2=[fd00::2] --server b/b1=10.0.0.3');
  await init('bank', '--join b/b1=10.0.0.4');
  await init('bank', '--join b/b1=10.0.0.5:8401');
  const hosts = ['10.0.0.1', '[fd00::2]', '10.0.0.3', '10.0.0.4'];
  const servers = [...hosts.map((host) => `${host}:7401`), '10.0.0.5:8401'];
  for (const folder of ['bank', 'bank/jobs/backup', 'bank/jobs/day-close'])
    expect(JSON.parse(read(`${folder}/client.json`)).servers).toEqual(servers);
  const targets = [...hosts.map((host) => `${host}:7431`), config('bank/b1-5').metricsListen];
  expect(read('bank/jobs/prometheus/prometheus.yml')).toContain(JSON.stringify(targets));
});

it('says what to add to a Prometheus configuration whose form it does not know', async () => {
  await init('bank', '--server a/a1=10.0.0.1 --server a/a2=10.0.0.2 --server b/b1=10.0.0.3');
  writeFileSync(join(root, 'bank/jobs/prometheus/prometheus.yml'), 'edited');
  const error = vi.spyOn(console, 'error').mockImplementation(() => {});
  onTestFinished(() => error.mockRestore());
  await init('bank', '--join b/b1=10.0.0.4');
  expect(error).toHaveBeenCalledWith(expect.stringMatching(/prometheus.yml .* add 10.0.0.4:7431/));
  expect(read('bank/jobs/prometheus/prometheus.yml')).toBe('edited');
});

it("links each alert to the installed manual's page", async () => {
  await init('new', '--server a=10.0.0.1');
  const urls = read('new/jobs/prometheus/prometheus-rules.yml').match(/(?<=runbook_url: ).*/g)!;
  for (const url of urls.map((text) => new URL(text)))
    expect(readFileSync(url, 'utf8').toLowerCase()).toContain(`### ${url.hash.slice(1)}\n`);
});

it('models a server that joins after a promotion on the promoted one, with an unused id', async () => {
  await init('bank', '--server a/a1=10.0.0.1 --server a/a2=10.0.0.2 --server b/b1=10.0.0.3');
  const { zones, servers, ...former } = config('bank/a1-1');
  const [clusterId, secret] = ['c'.repeat(32), 'audit-secret-cccccccc.txt'];
  const audit = { secretFile: `/etc/evenkeel/${secret}` };
  const promoted = { ...former, clusterId, zones: [zones[0]], servers: [servers[0]], audit };
  writeFileSync(join(root, 'bank/a1-1/config.json'), JSON.stringify(promoted));
  await expect(init('bank', '--join b/b1=10.0.0.4')).rejects.toThrow(`is missing ${secret}`);
  writeFileSync(join(root, 'bank/a1-1', secret), 'new');
  const trusted = `the former CA\n${read('bank/certs/ca.crt')}`;
  writeFileSync(join(root, 'bank/a1-1/ca.crt'), trusted);
  await expect(init('bank', '--join b/b1=10.0.0.4 --id 3')).rejects.toThrow('never used again');
  await init('bank', '--join b/b1=10.0.0.4');
  // A cluster of two zones refuses that command.
  expect(vi.mocked(console.log).mock.lastCall![0]).not.toContain('unit balance');
  expect(vi.mocked(console.log).mock.lastCall![0]).toContain('give --leader-weight 1');
  await init('bank', '--join a/a2=10.0.0.2');
  expect(vi.mocked(console.log).mock.lastCall![0]).toContain('unit balance --apply');
  expect(vi.mocked(console.log).mock.lastCall![0]).not.toContain('The leaders stay');
  expect(config('bank/a2-5')).toMatchObject({ clusterId, audit, server: 5 });
  expect([read(`bank/a2-5/${secret}`), read('bank/a2-5/ca.crt')]).toEqual(['new', trusted]);
  const addresses = [1, 4, 2].map((host) => `10.0.0.${host}:7401`);
  expect(JSON.parse(read('bank/client.json')).servers).toEqual(addresses);
  expect(JSON.parse(read('bank/jobs/backup/client.json')).servers).toEqual(addresses);
});

const TOKENS = '--token-issuer https://id.example --token-audience ledger';

it('gives each server a console and the settings of tokens, also one that joins', async () => {
  const keys = '{"keys":[{"kty":"OKP","crv":"Ed25519","x":"AA"}]}';
  writeFileSync(join(root, 'jwks'), keys);
  const flags = `${TOKENS} --token-keys-file ${join(root, 'jwks')} --token-name-claim upn`;
  const names = '--administrator token:bob --administrator ann';
  await init('bank', `--server a=10.0.0.1 --console --http ${flags} ${names}`);
  await init('bank', '--join a=10.0.0.2:8401');
  const access = {
    administrators: ['token:bob', 'cert:ann'],
    tokenIssuer: 'https://id.example',
    tokenAudience: 'ledger',
    tokenKeysFile: '/etc/evenkeel/token-keys.json',
    tokenNameClaim: 'upn',
  };
  expect(config('bank/a-1')).toMatchObject({ consoleListen: '10.0.0.1:7426', access });
  expect(config('bank/a-2')).toMatchObject({ consoleListen: '10.0.0.2:8426', access });
  expect(config('bank/a-1')).toMatchObject({ httpListen: '10.0.0.1:7421' });
  expect(config('bank/a-2')).toMatchObject({ httpListen: '10.0.0.2:8421' });
  expect([read('bank/a-1/token-keys.json'), read('bank/a-2/token-keys.json')]).toEqual([
    keys,
    keys,
  ]);
  expect(read('bank/client.json')).toContain('certs/ann.crt');
});

it('lets a server that joins have a console and a provider that the others lack', async () => {
  await init('bank', '--server a=10.0.0.1');
  const url = '--token-keys-url https://id.example/keys --token-type at+jwt --allow-id-tokens';
  const ca = `--token-keys-ca-file ${join(root, 'bank/certs/ca.crt')}`;
  await init('bank', `--join a=10.0.0.2 --console ${TOKENS} ${url} ${ca}`);
  expect(config('bank/a-2')).toMatchObject({
    consoleListen: '10.0.0.2:7426',
    access: {
      administrators: ['cert:admin'],
      tokenKeysUrl: 'https://id.example/keys',
      tokenKeysCaFile: '/etc/evenkeel/token-keys-ca.crt',
      tokenType: 'at+jwt',
      allowIdTokens: true,
    },
  });
  expect(config('bank/a-2')).not.toHaveProperty('httpListen');
  expect(read('bank/a-2/token-keys-ca.crt')).toBe(read('bank/certs/ca.crt'));
});

it.each([
  [TOKENS, 'tokenKeysFile: missing'],
  [`${TOKENS} --token-keys-url http://id.example/keys`, 'https://'],
  [`${TOKENS} --token-keys-file ROOT/none`, 'ENOENT'],
  [`${TOKENS} --token-keys-file ROOT/secret`, 'holds a secret key'],
  ['--administrator token:bob', 'an administrator with a certificate'],
  ['--administrator ann --administrator token:bob', 'token:bob needs'],
  ['--console --server a=localhost:7426', 'two servers would listen at localhost:7426'],
  ['--http --server a=localhost:7421', 'two servers would listen at localhost:7421'],
])('refuses %s, and writes nothing', async (flags, why) => {
  writeFileSync(join(root, 'secret'), '{"keys":[{"kty":"oct","k":"AA"}]}');
  const act = init('new', `--server a=localhost ${flags.replace('ROOT', root)}`);
  await expect(act).rejects.toThrow(MisuseError);
  await expect(act).rejects.toThrow(why);
  expect(readdirSync(root)).toEqual(['secret']);
});

it('gives all servers the names of --host, also one that joins, and none the name of another', async () => {
  const namesOf = (folder: string) =>
    new X509Certificate(read(`${folder}/server.crt`)).subjectAltName;
  await init(
    'one',
    '--server x/a=10.0.0.1 --server x/d=10.0.0.4 --server x/b=[fd00::2] --host ledger.example --host 10.9.9.9',
  );
  await init('one', '--join x/c=db3.example');
  const shared = 'DNS:ledger.example, IP Address:10.9.9.9';
  expect(namesOf('one/a-1')).toBe(`DNS:server-1, IP Address:10.0.0.1, ${shared}`);
  expect(namesOf('one/c-4')).toBe(`DNS:server-4, DNS:db3.example, ${shared}`);
  for (const host of ['server-2', 'ledger.example:7401', '*.example'])
    await expect(init('two', `--server a=10.0.0.1 --host ${host}`)).rejects.toThrow(/--host takes/);
});

it.each([
  ['--spare-units 7', 8, 7],
  ['--spare-units 2 --units 4', 4, 2],
  ['--spare-units 0', 4, undefined],
])('gives the units of %s to founders and to servers that join', async (flags, ...counts) => {
  await init('one', `--server a=10.0.0.1 ${flags}`);
  await init('one', '--join a=10.0.0.2');
  for (const { units, spareUnits } of [config('one/a-1'), config('one/a-2')])
    expect([units, spareUnits]).toEqual(counts);
});

it.each(['4 --units 4', '256', 'some'])('refuses --spare-units %s', async (flags) => {
  await expect(init('one', `--server a=[::1] --spare-units ${flags}`)).rejects.toThrow(
    '--spare-units',
  );
  expect(readdirSync(root)).toEqual([]);
});
