import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { tempFolder } from './support/defer.ts';
import { bootMachine, mayOverlay, openOffice, type Shell, stepsOf } from './support/machines.ts';
import { connectMachines, MACHINES, mayIsolate } from './support/networks.ts';
import { CHECKOUT } from './support/releases.ts';

const SOON = { timeout: 60_000, interval: 500 };
const AS_BOB = '--tls-cert retail/certs/bob.crt --tls-key retail/certs/bob.key';
const KILL = ['kill -9 "$(cat /run/server.pid)"', 'systemctl stop evenkeel'];

function promotingLines(): string[] {
  const page = readFileSync(join(CHECKOUT, 'docs/operate/city-loss.md'), 'utf8');
  return /^## Promoting$.*?^#/ms.exec(page)![0].match(/(?<=^ {4})\S.*/gm)!;
}

test('the runbooks for a promotion and the way back work line by line', async ({ skip }) => {
  skip(
    !mayIsolate() || !mayOverlay(),
    'it needs root, overlayfs, ip, curl, useradd and util-linux',
  );
  connectMachines();
  const root = tempFolder(onTestFinished);
  mkdirSync(join(root, 'cache'));
  chmodSync(join(root, 'cache'), 0o1777);
  const servers = await Promise.all(MACHINES.map((machine) => bootMachine(root, machine)));
  const [near, far, office] = [servers.slice(0, 2), servers[2]!, openOffice(root)];

  let transcript = '';
  /** Gives what the last line has said. Bob approves whatever waits for a second person. */
  const type = async (shell: Shell, lines: readonly string[]): Promise<string> => {
    let last = '';
    for (const line of lines) {
      let end = await shell(line);
      // `status` may meet a moment in which leaders move.
      const tries = line === 'evenkeel status' ? 10 : 0;
      for (let i = 0; i < tries && end.code !== 0; i += 1) end = await shell(line);
      transcript += `$ ${line}\n${end.said}`;
      const approval = /^ +(evenkeel access approve \d+)$/m.exec(end.said)?.[1];
      if (approval === undefined) expect(end.code, transcript).toBe(0);
      else await type(office, [`${approval} ${AS_BOB}`]);
      last = end.said;
    }
    return last;
  };
  const [create, install, wait] = stepsOf('deploy.md', 'Three machines').map(({ lines }) => lines);
  // The machines share their processes, so a user can't be removed with the disks.
  const [addUser, ...setUp] = install!.filter((line) => !line.includes('doctor'));
  const typeOn = (shells: readonly Shell[], lines: readonly string[]) =>
    Promise.all(shells.map((shell) => type(shell, lines)));
  await type(office, create!);
  await typeOn(servers, [addUser!, ...setUp]);
  await type(office, [
    ...wait!.slice(0, -1),
    'evenkeel cert client bob --dir retail/certs',
    'evenkeel access grant cert:bob administrator',
    ...['operator', 'writer', 'reader', 'auditor'].map(
      (role) => `evenkeel access grant cert:ann ${role}`,
    ),
    'evenkeel access enable --four-eyes',
    'evenkeel account create 1 --ledger EUR --code 1',
    'evenkeel account create 2 --ledger EUR --code 1',
    'evenkeel transfer 1 2 12.50 --ledger EUR',
    'evenkeel audit policy > policy.txt',
    'evenkeel backup retail-backup',
  ]);
  const hasCheckpoint = 'evenkeel audit export held --servers 10.1.0.1:7401';
  await type(office, [hasCheckpoint]);
  await typeOn(near, KILL);

  const [stop, look, confirm, start] = promotingLines();
  const code = /--confirm (\w+)/.exec(await type(far, [stop!, look!]))![1]!;
  const confirmed = confirm!.replace('CODE', code);
  const files = () =>
    type(far, ['find /etc/evenkeel /var/lib/evenkeel -type f | sort | xargs md5sum']);
  const before = await files();
  expect((await far(`runuser -u evenkeel -- ${confirmed}`)).said).toContain('config_read_only');
  expect(await files()).toBe(before);
  await type(far, [`umask 077; ${confirmed}`]);
  expect(await type(far, ['find /var/lib/evenkeel ! -user evenkeel'])).toBe('');
  const modes = await type(far, ["stat -c '%U:%G %a' /etc/evenkeel/* | sort -u"]);
  expect(modes).toBe('root:evenkeel 640\n');
  await type(far, [start!]);
  await type(office, ['evenkeel transfer 1 2 1.00 --ledger EUR --wait 60']);

  await typeOn(near, ['rm -r /etc/evenkeel /var/lib/evenkeel']);
  const [fetch, , add, check] = stepsOf('city-loss.md', 'The way back').map(({ lines }) => lines);
  await type(office, fetch!);
  await typeOn(near, setUp);
  transcript = '';
  await type(office, add!);
  expect(transcript).toContain('waiting for a second person');
  await type(office, check!);
  expect(transcript).toMatch(/are still the first of evenkeel\/.*^VERIFIED$/ms);
  await expect
    .poll(async () => JSON.parse((await office('evenkeel status --json')).said).promotion, SOON)
    .toMatchObject({ isPromotable: true, serverId: 3 });
  await type(office, ['evenkeel access log --verify']);
}, 480_000);
