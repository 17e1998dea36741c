import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';
import { RELEASE_0_4, unpackRelease, whyNoRelease } from './support/releases.ts';

const TERMS = { product: 1, from: '2024-01-01', rate: '36%', dayCount: 'ACT/360' };
const CODES = { deposit: 2020, accrued: 2030, expense: 5010 };
const FILE = {
  ...{ name: 'minibank', ledger: 7001, scale: 2, timeZone: 'UTC', firstDay: TERMS.from },
  terms: [TERMS, { ...TERMS, kind: 'deposit', product: 10, post: 'monthly', codes: CODES }],
};

// The commands of release 0.4.0 book through its library, with the caller's own rights.
test('programs of release 0.4.0 work until the ledger is reserved, which a restore keeps', async ({
  skip,
}) => {
  const lack = whyNoRelease(RELEASE_0_4);
  if (lack !== null) skip(lack);
  const root = tempFolder(onTestFinished);
  const [data, port] = [join(root, 'data'), await freePortRange(33)];
  const released = unpackRelease(RELEASE_0_4, join(root, 'released'));
  const start = async (folder: string, ...more: string[]) => {
    const up = new Command(onTestFinished, [
      'up',
      '--data',
      folder,
      '--port',
      `${port}`,
      '--units',
      '2',
      ...more,
    ]);
    await up.says('stdout', /Ctrl-C/, 90_000);
    return up;
  };
  const type = async (line: string, env = {}, program?: string[]) => {
    const command = new Command(onTestFinished, line.split(' '), env, root, program);
    return {
      ...(await command.ended),
      text: command.stdout + command.stderr,
      stdout: command.stdout,
    };
  };
  const must = async (...args: Parameters<typeof type>) => {
    const end = await type(...args);
    expect(end.code, `${args[0]}: ${end.text}`).toBe(0);
    return end.stdout;
  };
  const up = await start(data, '--administrator', 'ann');
  const ann = { EVENKEEL_CLIENT: join(data, 'local-certs/ann.json') };
  const local = { EVENKEEL_SERVERS: `127.0.0.1:${port}` };
  const old = (line: string) => must(line, local, released);
  const warnings = async () => {
    const { stdout } = await type(`doctor --json --config ${configFileOf(join(data, 'hz1-1'))}`);
    const { findings } = JSON.parse(stdout) as { findings: { check: string; message: string }[] };
    return findings.filter(({ check }) => check === 'bank').map(({ message }) => message);
  };
  for (const role of ['operator', 'auditor', 'reader', 'writer'])
    await must(`access grant local ${role}`, ann);

  writeFileSync(join(root, 'bank.json'), JSON.stringify(FILE));
  await old('bank open bank.json');
  await old('loan open 7 --product 1 --limit 5,000');
  await old('loan draw 7 1,000');
  await old('deposit open 7 --product 10 --amount 500');
  await old('day close 2024-01-02 --with-missed');
  await must('day close 2024-01-04 --with-missed', local);
  await must('loan repay 7 100 --pay-in', local);
  await old('loan correct 7 --repay 50 --pay-in --day 2024-01-03');
  await old('day close 2024-01-05');
  await old('day check');
  expect(await warnings()).toEqual(["any writer can book on the bank's own accounts in minibank"]);

  expect(await must('ledger reserve minibank', ann)).toBe(
    'ledger 7001 minibank: reserved for the bank\n',
  );
  expect(await warnings()).toEqual([]);
  for (const program of [released, undefined])
    expect((await type('loan repay 7 1', local, program)).text).toMatch(/lender/);
  const shown = await old('loan show 7 --json');
  await must('access grant local lender --ledger minibank', ann);
  await old('day close 2024-01-06');
  await old('deposit close 7');
  expect(JSON.parse(shown)).toMatchObject({ principal: '85390' });
  await must('day check', local);

  writeFileSync(join(root, 'policy.txt'), await must('audit policy', local));
  await must('backup place --policy policy.txt', local);
  up.signal('SIGINT');
  await up.ended;
  await must('restore place --policy policy.txt --into restored');
  await start(join(root, 'restored'));
  expect(await must('ledger list', local)).toMatch(/minibank .* yes\n/);
}, 400_000);
