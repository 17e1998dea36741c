import { credentials } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { Bank, BankStatus } from '../../proto/evenkeel/v1/bank_pb.ts';
import { TestUser } from '../../server/api/access/testing/user.ts';
import { tempFolder } from '../live/support/defer.ts';
import { booksAndAudits, booksInModule, lendsInTypeScript } from './programs.ts';
import { release } from './release.ts';
import { User } from './user.ts';

// The one install that every change must pass. install.test.ts has the other sources and versions.
test('the packed command and client install, run a cluster, and book', async () => {
  const { tarball, client } = release(tempFolder(onTestFinished));
  const user = new User();
  await user.gets({ node: '26' });
  await user.runs(`npm install ${tarball} ${client}`);
  const evenkeel = 'node_modules/.bin/evenkeel';
  expect(await user.runs(`${evenkeel} --version`)).toBe(`${manifest.version}\n`);

  await user.hasCluster(`${evenkeel} up`, async () => {
    await booksAndAudits(user, evenkeel);
    await booksInModule(user, '@evenkeel/client');
    await lendsInTypeScript(user);
    // Its worker thread loads files of the package that nothing else in a server does.
    const caller = new TestUser('127.0.0.1:7401', credentials.createInsecure());
    onTestFinished(() => caller.close());
    expect((await caller.call(Bank.method.listInstitutions, {})).status).toBe(BankStatus.OK);
    // The console's modules lie in two folders of the package.
    for (const path of ['console/main.js', 'proto/evenkeel/v1/ledger_pb.js'])
      expect((await fetch(`http://127.0.0.1:7426/${path}`)).status).toBe(200);
  });
});
