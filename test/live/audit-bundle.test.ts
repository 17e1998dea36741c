import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  AccountFlag,
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
  pending,
  post,
  spreadAccountId,
  voidOf,
} from '../../client/index.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { checkJournal, journalBalances, whyMissing } from './support/auditor-tools.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const ACCOUNTS = 12;
const TRANSFERS = 600;
const HELD = 30;
const EUR = 978;

/**
 * As an auditor runs it: plain Node without an environment, which may read the bundle and the
 * policy, and nothing else.
 */
function verify(bundle: string, policy?: string): { code: number | null; stdout: string } {
  const readable = [bundle, ...(policy === undefined ? [] : [policy])];
  const args = [
    '--permission',
    ...readable.map((path) => `--allow-fs-read=${path}`),
    join(bundle, 'verify.mjs'),
    bundle,
    ...(policy === undefined ? [] : ['--policy', policy]),
  ];
  const { status, stdout } = spawnSync(process.execPath, args, { env: {}, encoding: 'utf8' });
  return { code: status, stdout };
}

/** Transfers of many kinds, most of them between units. Gives the accounts that they have moved. */
async function book(client: EvenkeelClient): Promise<bigint[]> {
  // Numbers one after the other lie in one unit after the other.
  const accounts = Array.from({ length: ACCOUNTS }, (_, i) => (BigInt(i + 1) << 64n) | 1n);
  const fees = spreadAccountId(1n);
  // What is in flight when a server gives its units away, as one on a busy machine does, may be
  // `exists`.
  const created = async (results: Promise<readonly { readonly ok: boolean }[]>) =>
    expect((await results).filter(({ ok }) => !ok)).toEqual([]);
  const account = (id: bigint, flags = 0) => ({ id, ledger: EUR, code: 10, flags });
  const opened = [...accounts.map((id) => account(id)), account(fees, AccountFlag.spread)];
  await created(client.createAccounts(opened));
  const transfer = (i: number, credit = accounts[(i * 5 + 1) % ACCOUNTS]!): NewTransfer => ({
    id: id(),
    debitAccountId: accounts[i % ACCOUNTS]!,
    creditAccountId: credit === accounts[i % ACCOUNTS] ? fees : credit,
    amount: BigInt(i + 1),
    ledger: EUR,
    code: 1,
  });
  const transfers = Array.from({ length: TRANSFERS }, (_, i) => transfer(i));
  const held = Array.from({ length: HELD }, (_, i) => pending(transfer(i)));
  await created(client.createTransfers([...transfers, ...held]));
  // A third of what is held is posted in part, a third goes back, and a third stays.
  const ends = held.flatMap((hold, i) => [
    ...(i % 3 === 0 ? [post(hold, { id: id(), amount: 1n })] : []),
    ...(i % 3 === 1 ? [voidOf(hold, { id: id() })] : []),
  ]);
  await created(client.createTransfers(ends));
  const linked = chain([transfer(1), transfer(2), transfer(3, fees)]);
  expect(isChainDone(await client.createTransfers(linked))).toBe(true);
  return accounts;
}

test('an auditor takes a bundle away, from a running cluster or a stopped one, and checks it alone', async () => {
  const folder = tempFolder(onTestFinished);
  const data = join(folder, 'data');
  const cluster = await startCluster(onTestFinished, data);
  const addresses = cluster.addresses;
  const client = connect(onTestFinished, addresses);
  const accounts = await book(client);

  const policy = join(data, 'policy.txt');
  const evenkeel = (...args: string[]) => run(onTestFinished, ['audit', ...args]);
  const exported = async (name: string, ...args: string[]) => {
    const out = join(folder, name);
    const { code, stderr } = await evenkeel('export', out, ...args);
    expect([code, stderr]).toEqual([0, expect.stringContaining('exporting')]);
    return out;
  };
  const fromServers = ['--servers', addresses.join()];
  const all = await exported('all', ...fromServers);
  expect(verify(all, policy)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/\nVERIFIED\n$/),
  });
  expect(verify(all)).toMatchObject({
    code: 3,
    stdout: expect.stringContaining('SELF-CONSISTENT'),
  });

  // Each export seals an epoch, and the checkpoint of the first may cover those of the others.
  const beside = ['first', 'second'].map((name) => exported(name, ...fromServers));
  for (const out of await Promise.all(beside))
    expect(verify(out, policy)).toMatchObject({
      code: 0,
      stdout: expect.not.stringContaining('WARN'),
    });

  const ledger = await exported('ledger', '--ledger', `${EUR}`, ...fromServers);
  expect(verify(ledger, policy)).toMatchObject({ code: 0 });

  const account = formatId(accounts[0]!);
  const one = await exported('one', '--account', account, ...fromServers);
  const verified = await evenkeel('verify', one, '--policy', policy);
  expect(verified).toMatchObject({ code: 0, stdout: expect.stringContaining(account) });

  const none = join(folder, 'none');
  const refused = await evenkeel('export', none, '--account', '4711', ...fromServers);
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toMatch(/\nevenkeel: account_not_found: [^\n]+\n {2}[^\n]+\n$/);
  expect(existsSync(none)).toBe(false);

  const printed = await evenkeel('policy', ...fromServers);
  expect(printed).toMatchObject({ code: 0, stdout: readFileSync(policy, 'utf8') });

  const balances = await client.lookupAccounts(accounts);
  await cluster.stop();
  // The others have it too.
  rmSync(join(cluster.server(1).folder, 'data', 'audit', 'unit-2.sqlite'));
  const kept = join(folder, 'kept-on-windows.txt');
  const checkpoint = readFileSync(join(all, 'epochs', 'checkpoint'), 'utf8');
  writeFileSync(kept, `\ufeff${checkpoint.replaceAll('\n', '\r\n')}`);
  const since = ['--since', kept];
  const later = await exported('later', '--data', data, ...since);
  const proved = await evenkeel('verify', later, '--policy', policy, ...since);
  expect(proved).toMatchObject({ code: 0, stdout: expect.stringContaining('older checkpoint') });

  if (whyMissing('hledger') === null) {
    const journal = join(folder, 'journal');
    expect(await evenkeel('hledger', later, '-o', journal)).toMatchObject({ code: 0 });
    expect(checkJournal(journal)).toEqual({ accepted: true, message: '' });
    const found = journalBalances(journal);
    for (const { id, debitsPosted, creditsPosted } of balances) {
      expect(found.get(id)).toBe(debitsPosted - creditsPosted);
    }
  }

  const records = join(later, 'unit-2', 'records.bin');
  const bytes = readFileSync(records);
  bytes[bytes.length >>> 1]! ^= 1;
  writeFileSync(records, bytes);
  expect(verify(later, policy)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('[file_changed]'),
  });
  appendFileSync(join(one, 'note.txt'), 'all is well');
  expect(verify(one, policy)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('[file_unlisted]'),
  });
});
