import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { SYSTEMD_UNIT } from '../../package/files.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { bootMachine, mayOverlay, openOffice, type Shell, stepsOf } from './support/machines.ts';
import { connectMachines, MACHINES, mayIsolate, on } from './support/networks.ts';
import { HAS_PROMETHEUS } from './support/prometheus.ts';

const SOON = { timeout: 60_000, interval: 200 };

type Type = (shell: Shell, lines: readonly string[]) => Promise<void>;

test('the runbooks for three machines, a new address and a lost disk work line by line', async ({
  skip,
}) => {
  skip(
    !mayIsolate() || !mayOverlay() || !HAS_PROMETHEUS,
    'it needs root, overlayfs, ip, curl, prometheus, useradd and util-linux',
  );
  connectMachines();
  const root = tempFolder(onTestFinished);
  mkdirSync(join(root, 'cache'));
  chmodSync(join(root, 'cache'), 0o1777);
  const servers = await Promise.all(MACHINES.map((machine) => bootMachine(root, machine)));
  const office = openOffice(root);

  let transcript = '';
  const type = async (shell: Shell, lines: readonly string[]) => {
    for (const line of lines) {
      let end = await shell(line);
      // A young cluster moves its leaders to their zones, and `status` may meet such a moment.
      const tries = line === 'evenkeel status' ? 5 : 0;
      for (let i = 0; i < tries && end.code !== 0; i += 1) end = await shell(line);
      transcript += `$ ${line}\n${end.said}`;
      expect(end.code, transcript).toBe(0);
    }
  };
  for (const { isOnServers, lines } of stepsOf('deploy.md', 'Three machines')) {
    // The first machine compiles the command for all three.
    const [first, ...others] = isOnServers ? servers : [office];
    await type(first!, lines);
    await Promise.all(others.map((shell) => type(shell, lines)));
  }
  expect(transcript.match(/ports +this server does not run/g), transcript).toHaveLength(3);
  expect(transcript.match(/^ok$/gm), transcript).toHaveLength(3);
  expect(transcript).toContain('created, 0.01');

  await prepareProduction(root, office, servers[2]!, type);

  const doctor = 'runuser -u evenkeel -- evenkeel doctor --config /etc/evenkeel/config.json';
  const { code, said } = await servers[0]!(doctor);
  expect(code, said).toBe(0);
  expect(said).toMatch(/^ok +servers +server 3 answers.*^ok +clocks/ms);

  const curl = async (words: string) =>
    (await office(`curl -s -w '%{http_code}' --cacert retail/certs/ca.crt ${words}`)).said;
  const ann = '--cert retail/certs/ann.crt --key retail/certs/ann.key';
  const ask = (path: string) => curl(`https://10.0.0.1:7431${path}`);
  expect(await ask('/metrics')).toMatch(/^unauthenticated: .*\n401$/);

  // The first machine loses its quorum, and must neither be restarted for it nor go dark.
  await type(office, ['ip link set hz2-2 down', 'ip link set sh1-3 down']);
  await expect
    .poll(() => ask('/readyz'), SOON)
    .toBe('not ready: this server reaches no other zone\n503');
  expect(await ask('/livez')).toBe('ok\n200');
  expect(await curl(`${ann} https://10.0.0.1:7431/metrics`)).toMatch(/^# HELP evenkeel_.*\n200$/s);
  await type(office, ['ip link set hz2-2 up', 'ip link set sh1-3 up']);
  await expect.poll(() => ask('/readyz'), SOON).toBe('ok\n200');

  await moveSecondServer(office, servers, type);
  await replaceThirdDisk(office, servers, type);
}, 600_000);

async function prepareProduction(
  root: string,
  office: Shell,
  far: Shell,
  type: Type,
): Promise<void> {
  const firstDay = new Date().toISOString().slice(0, 10);
  const terms = [{ product: 1, from: firstDay, rate: '8.25%', dayCount: 'ACT/360' }];
  const bank = { name: 'minibank', ledger: 7_001, scale: 2, currency: 'CNY', timeZone: 'UTC' };
  writeFileSync(join(root, 'bank.json'), JSON.stringify({ ...bank, firstDay, terms }));
  const steps = stepsOf('deploy.md', 'Before production');
  for (const { isOnServers, lines } of steps.slice(0, -1))
    await type(isOnServers ? far : office, lines);
  expect((await office('evenkeel status')).said).toMatch(/^last backup: .* ago$/m);

  const [prometheus] = steps.at(-1)!.lines;
  new Command(onTestFinished, prometheus!.split(' '), {}, root, on('office'));
  const scraped = async () =>
    (await office("curl -s 'http://127.0.0.1:9090/api/v1/query?query=sum(up)'")).said;
  await expect.poll(scraped, SOON).toMatch(/"value":\[[\d.]+,"3"]/);

  const first = stepsOf('deploy.md', 'Three machines').slice(0, 3);
  const commands = first.map(({ isOnServers, lines }) => lines.length * (isOnServers ? 3 : 1));
  expect(commands.reduce((a, b) => a + b) + steps.flatMap(({ lines }) => lines).length).toBe(25);
}

/** The machine loses its address, and its server follows while the other two keep running. */
async function moveSecondServer(
  office: Shell,
  servers: readonly Shell[],
  type: Type,
): Promise<void> {
  const [first, second, third] = servers as [Shell, Shell, Shell];
  await type(second, [
    'ip address flush dev eth0',
    'ip address add 10.0.1.9/24 dev eth0',
    'ip route add default via 10.0.1.254',
  ]);
  const move = 'evenkeel member set-address 2 10.0.1.9 --config retail/*/config.json';
  expect((await office(move)).said).toContain('cert renew');
  await type(office, ['evenkeel cert renew retail/hz2-2/server.crt --host 10.0.1.9']);
  // Nothing is recorded while the server is not there.
  expect((await office(`${move} --timeout 2`)).said).toContain('server_silent');
  expect((await office('evenkeel member list')).said).not.toContain('10.0.1.9');
  const copy = 'scp retail/hz2-2/config.json retail/hz2-2/server.* root@10.0.1.1:/etc/evenkeel';
  await type(office, [copy]);
  const moved = office(move);
  await type(second, ['systemctl stop evenkeel', 'systemctl start evenkeel']);
  expect(await moved).toMatchObject({
    code: 0,
    said: expect.stringContaining('is at 10.0.1.9:7401'),
  });
  await type(office, [
    'evenkeel status',
    'grep -q 10.0.1.9:7431 retail/jobs/prometheus/prometheus.yml',
  ]);

  // A peer that restarts with the old address in its configuration forms a quorum with the moved server.
  await type(third, ['systemctl stop evenkeel']);
  await type(first, ['systemctl stop evenkeel', 'systemctl start evenkeel']);
  await expect.poll(async () => (await office('evenkeel access list')).code, SOON).toBe(0);
  await type(office, ['evenkeel access grant cert:cards reader --ledger minibank']);
  await type(third, ['systemctl start evenkeel']);
  await expect.poll(async () => (await office('evenkeel status')).code, SOON).toBe(0);
}

async function replaceThirdDisk(
  office: Shell,
  [first, second, third]: readonly Shell[],
  type: Type,
): Promise<void> {
  await type(office, [
    'evenkeel cert client bob --dir retail/certs',
    'evenkeel access grant cert:bob administrator',
    'evenkeel access grant cert:ann operator',
    'evenkeel access grant cert:ann writer',
    'evenkeel access enable --four-eyes',
  ]);
  const [mount, lend, replace, check] = stepsOf('change.md', 'Replacing a disk').map(
    ({ lines }) => lines,
  );
  const refusal = async () => (await third!(replace![0]!)).said;
  await type(office, lend!);
  expect(await refusal()).toContain('server_answers');
  await type(third!, ['systemctl stop evenkeel']);
  expect(await refusal()).toContain('data_present');

  // The supervisor starts the server on the new disk before anybody has read the page.
  await type(third!, ['find /var/lib/evenkeel -mindepth 1 -delete', 'systemctl start evenkeel']);
  const journal = async (shell: Shell) => (await shell('cat /var/log/journal')).said;
  await expect.poll(() => journal(third!), SOON).toMatch(/disk_replaced|log_lost/);
  await type(third!, mount!);

  const bob = '--tls-cert retail/certs/bob.crt --tls-key retail/certs/bob.key';
  const approve = async (request: number) => {
    const said = async () => (await third!('cat /run/said')).said;
    await expect.poll(said, SOON).toContain(`evenkeel access approve ${request}`);
    await type(office, [`evenkeel access approve ${request} ${bob}`]);
  };
  // The first run is killed between the removal and the addition.
  const killed = third!(`echo $$ >/run/pid; exec ${replace![0]} 2>/run/said`);
  await approve(1);
  await expect.poll(async () => (await third!('cat /run/said')).said, SOON).toContain('approve 2');
  await type(third!, ['kill -9 "$(cat /run/pid)"', ': >/run/said']);
  await killed;
  const resumed = third!(`${replace![0]} 2>/run/said`);
  await approve(2);
  const done = { code: 0, said: 'server 4 has replaced server 3, and has all its replicas\n' };
  expect(await resumed).toEqual(done);
  await type(third!, ['kill -9 "$(cat /run/server.pid)"', 'systemctl stop evenkeel', ...replace!]);
  await type(office, check!);

  // The new server is half of the quorum, and a peer that still names the old one finds no fault.
  const doctor = 'runuser -u evenkeel -- evenkeel doctor --config /etc/evenkeel/config.json';
  await type(first!, [doctor]);
  await type(second!, ['systemctl stop evenkeel']);
  await type(office, ['evenkeel transfer 1 2 0.01 --ledger EUR --servers 10.1.0.1:7401']);
  expect(await journal(first!)).not.toContain('"level":"error"');
}

test('systemd finds no fault in the units', ({ skip }) => {
  const folder = dirname(fileURLToPath(SYSTEMD_UNIT));
  const { error, status, stdout, stderr } = spawnSync(
    'systemd-analyze',
    [
      'verify',
      ...readdirSync(folder)
        .filter((name) => name !== 'install.sh')
        .map((name) => join(folder, name)),
    ],
    { encoding: 'utf8' },
  );
  skip(error !== undefined, 'the command systemd-analyze is missing');
  // A setting that systemd doesn't know is only a warning, beside those about the machine's own units.
  expect(stdout + stderr).not.toMatch(/evenkeel[\w-]*\.(service|timer)/);
  expect(status).toBe(0);
});
