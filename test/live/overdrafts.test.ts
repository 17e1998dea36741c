import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { borrowerAccountId, ownAccountId } from '../../proto/bank/ids.ts';
import { startBalancedCluster } from './support/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { RELEASE_0_4, unpackRelease, whyNoRelease } from './support/releases.ts';

const defer = forFile();
const lack = whyNoRelease(RELEASE_0_4);

it('gives a limit by the command, and stops a runner of release 0.4.0 from then on', async ({
  skip,
}) => {
  skip(lack !== null, lack ?? '');
  const folder = tempFolder(defer);
  const cluster = await startBalancedCluster(defer, tempFolder(defer));
  const released = unpackRelease(RELEASE_0_4, join(folder, 'release'));
  const run = async (line: string, release: readonly string[] = EVENKEEL) => {
    const args = [...line.split(' '), '--servers', cluster.addresses.join(), '--wait', '60'];
    const running = new Command(defer, args, {}, undefined, release);
    return `${(await running.ended).code} ${running.stdout}${running.stderr}`;
  };
  const firstDay = '2024-01-30';
  const terms = [{ product: 1, from: firstDay, rate: '36%', dayCount: 'ACT/360' }];
  const file = { name: 'old', ledger: 7001, scale: 2, currency: 'EUR', timeZone: 'UTC' };
  writeFileSync(join(folder, 'bank.json'), JSON.stringify({ ...file, firstDay, terms }));
  expect(await run(`bank open ${join(folder, 'bank.json')}`, released)).toMatch(/^0 /);
  expect(await run('account open 7')).toMatch(/^0 /);
  const account = borrowerAccountId(7001, 7n, 2010);
  expect(await run('day close 2024-01-30', released)).toMatch(/^0 /);

  expect(await run('account overdraft 7 2,000.00')).toMatch(
    /^0 .*created, overdraft limit 2,000\.00/,
  );
  expect(await run('account overdraft 7 2,000.00')).toMatch(/^0 .*exists/);
  await run(`transfer ${account} ${ownAccountId(7001, 1010)} 1000 --ledger old`);
  expect(await run('day close 2024-01-31', released)).toMatch(/^1 .*version 4.*upgrade/s);
  expect(await run('day close 2024-01-31 --cut-only')).toMatch(/^0 /);
  expect(await run('day run', released)).toMatch(/^1 .*version 4.*upgrade/s);
  expect(await run('day run')).toMatch(/^0 .*1\.00 EUR of interest on 1 loan, 1 charge/);
  expect(await run('day check')).toMatch(/^0 /);
  expect(JSON.parse((await run('account overdraft 7 --json')).slice(2))).toMatchObject({
    limit: '200000',
    balance: '-100100',
    interest: '0',
  });
  const statement = `statement ${account} --month 2024-02`;
  expect(await run(statement)).toMatch(
    /Overdraft interest.*-1,001\.00 EUR \(overdraft limit 2,000\.00/s,
  );
  const camt = (await run(`${statement} --camt053`)).replace(/\s*\n\s*/g, '');
  expect(camt).toMatch(/CLBD.*<CdtLine>.*2000\.00.*1001\.00<\/Amt><CdtDbtInd>DBIT.*MDOP.*INTR/);

  expect(await run('loan open 7 --product 1 --limit 5,000')).toMatch(/^0 /);
  expect(await run('loan show 7')).toMatch(/its overdraft limit +2,000\.00.*limit +5,000\.00/s);
});
