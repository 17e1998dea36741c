// A cluster whose servers have host names, while DNS is slow or fails. The tests run in order.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import type { MockDns } from './support/mock-dns.ts';
import { freePortRange } from './support/ports.ts';

const MOCK = new URL('./support/mock-dns.ts', import.meta.url).href;
/** How long a lookup takes while the first name server is silent. See resolv.conf(5). */
const SLOW_MS = 5_000;
const SOON = { timeout: 90_000, interval: 200 };
const METRICS_PORT_OFFSET = 30;
const PEER_PORT_OFFSET = 100;
const ZONES = ['a', 'b', 'c'] as const;
type Zone = (typeof ZONES)[number];

const defer = forFile();
const root = tempFolder(defer);
const env = { NODE_OPTIONS: `--import=${MOCK}`, MOCK_DNS: join(root, 'dns.json') };
const ips: Record<Zone, string> = { a: '127.0.0.11', b: '127.0.0.12', c: '127.0.0.13' };
const servers = new Map<Zone, Command>();
let port: number;

const hostOf = (zone: Zone): string => `ledger-${zone}.bank.example`;
const filesOf = (zone: Zone): string => join(root, 'retail', `${zone}-${ZONES.indexOf(zone) + 1}`);
const configOf = (zone: Zone): string => join(filesOf(zone), 'config.json');
const slowText = (zone: Zone): string => `the DNS lookup of ${hostOf(zone)} takes over 1 s`;

function setDns(delayMs: number, known: readonly Zone[] = ZONES): void {
  const hosts = Object.fromEntries(known.map((zone) => [hostOf(zone), [ips[zone]]]));
  writeFileSync(`${env.MOCK_DNS}.new`, JSON.stringify({ delayMs, hosts } satisfies MockDns));
  renameSync(`${env.MOCK_DNS}.new`, env.MOCK_DNS);
}

function start(zone: Zone): void {
  servers.set(zone, new Command(defer, ['server', '--config', configOf(zone)], env));
}

async function kill(zone: Zone): Promise<void> {
  servers.get(zone)!.signal('SIGKILL');
  await servers.get(zone)!.ended;
}

function readinessOf(zone: Zone): Promise<string> {
  return fetch(`http://${ips[zone]}:${port + METRICS_PORT_OFFSET}/readyz`).then(
    async (response) => (await response.text()).trim(),
    () => 'no answer',
  );
}

async function expectReady(zones: readonly Zone[]): Promise<void> {
  await expect.poll(() => Promise.all(zones.map(readinessOf)), SOON).toEqual(zones.map(() => 'ok'));
}

function evenkeel(line: string): ReturnType<typeof run> {
  return run(defer, line.split(' '), { ...env, EVENKEEL_CLIENT: join(root, 'retail/client.json') });
}

beforeAll(async () => {
  port = await freePortRange(PEER_PORT_OFFSET + 1);
  const places = ZONES.flatMap((zone) => ['--server', `${zone}=${hostOf(zone)}:${port}`]);
  expect(await run(defer, ['init', join(root, 'retail'), ...places])).toMatchObject({ code: 0 });
  setDns(0);
  for (const zone of ZONES) {
    const data = join(root, `data-${zone}`);
    mkdirSync(data, { mode: 0o700 });
    const config = readFileSync(configOf(zone), 'utf8')
      .replaceAll('/etc/evenkeel', filesOf(zone))
      .replaceAll('/var/lib/evenkeel', data);
    writeFileSync(configOf(zone), config);
    start(zone);
  }
});

test('a server that reaches no other zone names DNS in its readiness and its log', async () => {
  await expectReady(ZONES);
  setDns(SLOW_MS);
  await Promise.all([kill('a'), kill('b')]);
  await expect.poll(() => readinessOf('c'), SOON).toContain(slowText('b'));
  expect(await readinessOf('c')).toMatch(/^not ready: this server reaches no other zone; /);
  await servers.get('c')!.says('stderr', new RegExp(slowText('b')), SOON.timeout);
});

test('two zones find each other while every lookup takes 5 s', async () => {
  start('b');
  await expectReady(['b', 'c']);
});

test('commands work meanwhile, and status and doctor name DNS', async () => {
  const [status, doctor, grant] = await Promise.all([
    evenkeel('status'),
    evenkeel(`doctor --config ${configOf('b')}`),
    evenkeel('access grant cert:admin writer --wait 60'),
  ]);
  expect(status.stdout).toContain(`server 3: ${slowText('a')}`);
  expect(doctor.stdout).toMatch(/^ok +servers +server 3 answers/m);
  expect(doctor.stdout).toContain(slowText('c'));
  expect(grant).toMatchObject({ code: 0 });
});

test('a server that has moved is followed, although its old address refuses', async () => {
  await kill('b');
  ips.b = '127.0.0.22';
  setDns(SLOW_MS);
  start('b');
  await expectReady(['b', 'c']);
});

test('a peer whose name no longer resolves is reached at its last good address', async () => {
  await kill('b');
  setDns(0, ['a', 'c']);
  await expect.poll(() => readinessOf('c'), SOON).toContain(`${hostOf('b')} fails (ENOTFOUND)`);
  // Only the restarting server can still look the name up.
  const own = join(root, 'dns-of-b.json');
  const hosts = Object.fromEntries(ZONES.map((zone) => [hostOf(zone), [ips[zone]]]));
  writeFileSync(own, JSON.stringify({ delayMs: 0, hosts } satisfies MockDns));
  const args = ['server', '--config', configOf('b')];
  servers.set('b', new Command(defer, args, { ...env, MOCK_DNS: own }));
  await expectReady(['b', 'c']);
});
