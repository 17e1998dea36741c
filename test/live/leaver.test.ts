import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { formatNote, parseNote, signText } from '../../ledger/audit/note.ts';
import { AuditKeys, bundleName } from '../../server/audit/signing/keys.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

const WAIT_MS = 90_000;
const PAGE = readFileSync(new URL('../../docs/operate/leaver.md', import.meta.url), 'utf8');
const STEPS = [...PAGE.matchAll(/```sh\n([^`]+)```/g)].flatMap(([, block]) =>
  block!.trim().split('\n'),
);

test("the leaver's page, run as printed, locks her out of every server, and retires her secret", async () => {
  const root = tempFolder(onTestFinished);
  const inRoot = (path: string) => join(root, path);
  const env = { PATH: process.env.PATH!, EVENKEEL_CLIENT: inRoot('retail/client.json') };
  const sh = async (line: string) => {
    const script = `evenkeel() { ${EVENKEEL.join(' ')} "$@"; }; ${line}`;
    const { stdout, stderr } = await promisify(execFile)('sh', ['-c', script], {
      cwd: root,
      env,
    }).catch((error) => Promise.reject(new Error(`${line}\n${error.stdout}${error.stderr}`)));
    return stdout + stderr;
  };
  const port = await freePortRange(106);
  const folders = ['a-1', 'b-2', 'c-3'].map((name) => inRoot(`retail/${name}`));
  const places = ['a', 'b', 'c']
    .map((zone, i) => `--server ${zone}=127.0.0.1:${port + i}`)
    .join(' ');
  await sh(
    `evenkeel init retail ${places} --administrator bob --administrator ann --config-dir . --data-dir data`,
  );
  const start = (folder: string) =>
    new Command(onTestFinished, ['server', '--config', 'config.json'], {}, folder);
  const servers = folders.map(start);
  for (const server of servers) await server.says('stdout', /"ready":true/, WAIT_MS);
  const asAnn = (server: number) =>
    `--servers 127.0.0.1:${port + server} --tls-ca retail/certs/ca.crt --tls-cert retail/certs/ann.crt --tls-key retail/certs/ann.key`;
  for (const role of ['reader', 'writer', 'operator', 'auditor'])
    await sh(`evenkeel access grant cert:bob ${role} ${asAnn(2)}`);
  for (const id of [1, 2]) await sh(`evenkeel account create ${id} --ledger EUR --code 1000`);
  await sh('evenkeel transfer 1 2 5.00 --ledger EUR');
  await sh('evenkeel audit export old && evenkeel backup backups');
  const oldFile = readFileSync(join(folders[0]!, 'audit-secret.txt'), 'utf8');
  const oldKeys = new AuditKeys(oldFile, 'the leaver');

  expect(STEPS).toHaveLength(5);
  for (const step of STEPS) await sh(step);
  expect(await sh(`grep -rlF ${oldFile.trim()} retail || true`)).toBe('');

  // The third server is replaced, with a configuration that still names her, and with the old secret.
  servers[2]!.signal('SIGKILL');
  await servers[2]!.ended;
  rmSync(join(folders[2]!, 'data'), { recursive: true });
  mkdirSync(join(folders[2]!, 'data'));
  const secretFile = join(folders[2]!, 'audit-secret.txt');
  writeFileSync(secretFile, oldFile + readFileSync(secretFile, 'utf8').match(/^\w{64}\n/m)![0]);
  const replacing = new Command(
    onTestFinished,
    ['member', 'replace', '3', '--config', 'config.json'],
    env,
    folders[2]!,
  );
  await replacing.says('stderr', /start server 4 now/, WAIT_MS);
  start(folders[2]!);
  expect((await replacing.ended).code, replacing.stderr).toBe(0);
  for (const server of [0, 1, 2])
    await expect(sh(`evenkeel access grant cert:ann writer ${asAnn(server)}`)).rejects.toThrow(
      'cert:ann is revoked',
    );
  expect(await sh('evenkeel access list')).toContain(
    'server 4 names cert:ann, who is no longer administrator',
  );
  expect(await sh('evenkeel status || true')).toContain(
    'differ in audit.secretFile (server 1 and 2 against server 4)',
  );
  await expect(sh('evenkeel audit retire-key retail/a-1/audit-secret.txt')).rejects.toThrow(
    'server 4 still has an old secret',
  );
  cpSync(join(folders[0]!, 'audit-secret.txt'), secretFile);
  await sh('evenkeel audit retire-key retail/a-1/audit-secret.txt');
  expect(await sh('evenkeel status || true')).not.toContain('differ');

  // What was signed before still verifies with the policy of the page, and what she signs now does not.
  await sh('evenkeel audit verify old --policy policy');
  await sh('evenkeel transfer 1 2 6.00 --ledger EUR && evenkeel audit policy > policy-now');
  await sh(
    'evenkeel audit export new --since old/epochs/checkpoint && evenkeel backup backups --policy policy-now',
  );
  await sh('evenkeel audit verify new --policy policy-now --since old/epochs/checkpoint');
  await sh('evenkeel restore backups --policy policy-now --into restored');
  const signAgain = (file: string) => {
    const { text } = parseNote(readFileSync(file, 'utf8'));
    const key = oldKeys.logKey(bundleName(text.split('/')[1]!), 0);
    writeFileSync(file, formatNote({ text, signatures: [signText(text, key)] }));
  };
  signAgain(inRoot('new/MANIFEST'));
  await expect(sh('evenkeel audit verify new --policy policy-now')).rejects.toThrow('key_retired');
  const manifests = readdirSync(inRoot('backups'), { recursive: true, encoding: 'utf8' }).filter(
    (path) => path.endsWith('MANIFEST'),
  );
  signAgain(inRoot(`backups/${manifests.sort().at(-1)}`));
  await expect(sh('evenkeel restore backups --policy policy-now --into forged')).rejects.toThrow(
    'was retired',
  );
}, 400_000);
