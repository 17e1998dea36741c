import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { SAVINGS, startBanks, TERMS } from '../bank-setup.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { RELEASE_0_4, unpackRelease, whyNoRelease } from './support/releases.ts';

const defer = forFile();
const { addresses, newBank } = await startBanks();

/** A customer has 2,000.00, and `say` gives a command's exit code and output. */
async function bankWith(rules: object) {
  const bank = await newBank([{ ...SAVINGS, ...rules }]);
  const { party, accountId } = await bank.customer(2_000_00n);
  const say = async (line: string, release: readonly string[] = EVENKEEL) => {
    const flags = ['--servers', addresses[0]!, '--institution', bank.file.name];
    const command = new Command(defer, [...line.split(' '), ...flags], {}, undefined, release);
    const { code } = await command.ended;
    return `${code} ${command.stdout}${command.stderr}`;
  };
  const open = `deposit open ${party} --product 7 --amount 1000 --until 2024-01-06`;
  return { ...bank, party, accountId, say, open };
}

it('renews a deposit, shows it, and closes it as previewed', async () => {
  const { party, say, open } = await bankWith({ penalty: { days: 3 }, graceDays: 1 });
  expect(await say(`${open} --renew interest`)).toMatch(/^2 .*renew: must be all/s);
  expect(await say(`${open} --renew`)).toMatch(/^0 .*renews with its interest/s);
  expect(await say('day close 2024-01-07 --with-missed')).toMatch(/^0 /);
  const closing = 'pays out 1,003\\.99.*: interest 2\\.01.*, tax 0\\.00.*, penalty 3\\.02';
  expect(await say(`deposit show ${party}`)).toMatch(
    new RegExp(`until 2024-01-11.*renewed on 2024-01-06.* until 2024-01-07.*${closing}`, 's'),
  );
  expect(await say(`deposit close ${party} --preview`)).toMatch(new RegExp(`^0 .*${closing}`));
  const preview = await say(`deposit close ${party} --preview --penalty 1 --json`);
  expect(JSON.parse(preview.slice(2))).toMatchObject({ penalty: '100', paidOut: '100601' });
  expect(await say(`deposit close ${party}`)).toMatch(/^0 .*1,003\.99.*penalty of 3\.02/);
});

it('stops a runner of release 0.4.0 once a deposit renews', async ({ skip }) => {
  const lack = whyNoRelease(RELEASE_0_4);
  if (lack !== null) skip(lack);
  const old = unpackRelease(RELEASE_0_4, join(tempFolder(defer), 'release'));
  const { say, open, balance, accountId } = await bankWith({});
  expect(await say(open)).toMatch(/^0 /);
  expect(await say('day close 2024-01-01', old)).toMatch(/^0 /);
  expect(await say(`${open} --deposit 2 --renew`)).toMatch(/^0 /);
  expect(await say('day close 2024-01-05 --with-missed --cut-only')).toMatch(/^0 /);
  expect(await say('day run', old)).toMatch(/^1 .*version 3.*upgrade/s);
  expect(await balance(accountId)).toBe(0n);
  expect(await say('day run')).toMatch(/^0 /);
  expect(await balance(accountId)).toBe(1_005_00n);
});

it('changes nothing for a file that release 0.4.0 has entered', async ({ skip }) => {
  const lack = whyNoRelease(RELEASE_0_4);
  if (lack !== null) skip(lack);
  const folder = tempFolder(defer);
  const old = unpackRelease(RELEASE_0_4, join(folder, 'release'));
  const full = [
    { ...TERMS, lateFee: '15.00', graceDays: 3, early: 'last', rounding: 'nearest' },
    { ...SAVINGS, tax: '25%', surcharges: ['5.5%'], tiers: [{ above: '100', rate: '40%' }] },
  ];
  const bare = ['2024-01-02', '2024-02-01'].flatMap((from) =>
    [TERMS, SAVINGS].map((one) => ({ ...one, from })),
  );
  const file = { name: 'old', ledger: 9, scale: 2, timeZone: 'UTC', firstDay: '2024-01-01' };
  const path = join(folder, 'bank.json');
  writeFileSync(path, JSON.stringify({ ...file, terms: [...full, ...bare] }));
  const say = async (release: readonly string[], ...words: string[]) => {
    const flags = ['--servers', addresses[0]!, '--json'];
    const command = new Command(defer, [...words, ...flags], {}, undefined, release);
    expect((await command.ended).code, command.stderr).toBe(0);
    return command.stdout;
  };
  expect(JSON.parse(await say(old, 'bank', 'open', path))).toMatchObject({ addedTerms: 6 });
  await say(old, 'day', 'close', '2024-01-02', '--with-missed', '--institution', 'old');
  const before = JSON.parse(await say(old, 'bank', 'open', path)) as object;
  const again = JSON.parse(await say(EVENKEEL, 'bank', 'open', path)) as object;
  expect(again).toEqual({ ...before, addedTerms: 0, changes: [] });
  await say(old, 'bank', 'open', path);
});
