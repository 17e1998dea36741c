import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CityRunbook, KILL } from './support/city-runbook.ts';
import { mayOverlay, type Shell } from './support/machines.ts';
import { mayIsolate } from './support/networks.ts';

test('the runbooks for a promotion and the way back work line by line, after archiving', async ({
  skip,
}) => {
  skip(
    !mayIsolate() || !mayOverlay(),
    'it needs root, overlayfs, ip, curl, useradd and util-linux',
  );
  const runbook = await CityRunbook.boot();
  const { far, office } = runbook;
  const type = (shell: Shell, lines: readonly string[]) => runbook.type(shell, lines);
  await runbook.deploy(() => {
    for (const server of ['hz1-1', 'hz2-2', 'sh1-3']) {
      const file = join(runbook.root, 'retail', server, 'config.json');
      const config = JSON.parse(readFileSync(file, 'utf8'));
      writeFileSync(file, JSON.stringify({ ...config, archive: { minimumDays: 0 } }));
    }
  });
  await type(office, [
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
  ]);
  // No backup follows the horizon, so only the cluster knows which base it needs.
  const cut = await type(office, ['evenkeel backup retail-backup --json']);
  const horizon = `--before ${/"time": ?"(.*?)"/.exec(cut)![1]} --policy policy.txt`;
  const archive = `evenkeel archive --backup retail-backup ${horizon}`;
  const dryRun = await type(office, [
    `evenkeel backup retail-backup --base ${horizon}`,
    `${archive} --dry-run --json`,
  ]);
  await type(office, [
    `${archive} --confirm ${/"confirmation": ?"(\w+)"/.exec(dryRun)![1]}`,
    'evenkeel transfer 1 2 2.00 --ledger EUR',
  ]);
  const hasCheckpoint = 'evenkeel audit export held --servers 10.1.0.1:7401';
  await type(office, [hasCheckpoint]);
  await runbook.typeNear(KILL);

  const [stop, look, confirm, start] = runbook.promoting;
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

  runbook.transcript = '';
  await runbook.takeWayBack();
  expect(runbook.transcript).toContain('waiting for a second person');
  expect(runbook.transcript).toMatch(/are unchanged at the start of evenkeel\/.*^VERIFIED$/ms);
  expect(runbook.transcript).toContain('retail-backup-2 has the base of');
  await type(office, [
    'evenkeel access log --verify',
    'evenkeel backup retail-backup-2 --verify --policy new-policy.txt',
  ]);
}, 480_000);
