import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { errorJson } from '../exit-with.ts';
import { createProgram } from '../program.ts';

const cluster = await GuardedCluster.start(1, { administrators: ['cert:root', 'cert:bob'] });
const { pki, addresses: servers } = cluster;
afterAll(() => cluster.remove());

/** Gives what the command prints, or its error as JSON. A word after @ is a file of the cluster. */
async function as(name: string, line: string): Promise<string> {
  const printed: unknown[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((text) => printed.push(text));
  const out = vi
    .spyOn(process.stdout, 'write')
    .mockImplementation((text) => printed.push(text) > 0);
  vi.stubEnv('EVENKEEL_CLIENT', cluster.path(`${name}.json`));
  const words = line
    .split(' ')
    .map((word) => (word.startsWith('@') ? cluster.path(word.slice(1)) : word));
  try {
    await (await createProgram()).parseAsync(words, { from: 'user' });
    return printed.join('\n');
  } catch (error) {
    return errorJson(error);
  } finally {
    log.mockRestore();
    out.mockRestore();
    vi.unstubAllEnvs();
  }
}

const failed = (code: string) => `"code":"${code}"`;

beforeAll(async () => {
  const write = (name: string, own: object) =>
    writeFileSync(cluster.path(`${name}.json`), JSON.stringify({ servers, ...own }));
  for (const name of ['root', 'bob', 'cards', 'olga', 'guest']) {
    pki.writePair(name, issueClient(pki.ca, name));
    write(name, { tls: tlsFilesIn('.', name) });
  }
  writeFileSync(cluster.path('alice.jwt'), `\ufeff${await cluster.provider.sign('alice')}\r\n`);
  write('alice', { tls: { caFile: 'ca.crt' }, tokenFile: 'alice.jwt' });
  write('nobody', { tls: { caFile: 'ca.crt' } });
  await cluster.grant('cert:cards', 'writer');
  await cluster.grant('cert:olga', 'operator');
  await cluster.grant('token:alice', 'auditor');
});

it('grants and revokes, and shows what is left', async () => {
  const limits = '--codes 1000-1999,4000 --transfers-per-second 50 --connections 2';
  const row = /cert:x +writer +EUR +1000-1999,4000 +50 +2/;
  expect(
    await as('root', `access grant cert:x writer --ledger EUR --ledger 203 ${limits}`),
  ).toMatch(row);
  expect(await as('olga', 'access list')).toMatch(row);
  const left = JSON.parse(await as('root', 'access revoke cert:x writer --ledger EUR --json'));
  expect(left).toMatchObject({ ok: true, changed: true, grants: [{ ledger: 203 }] });
});

it.each([
  ['guest', 'status', 'rights are in force'],
  ['guest', 'member list', 'z1'],
  ['guest', 'access whoami --token-file @alice.jwt', 'token:alice  auditor'],
  ['alice', 'access whoami --tls-cert @guest.crt --tls-key @guest.key', 'cert:guest has no role'],
  ['alice', 'audit policy', 'quorum'],
  ['alice', 'audit export @bundle', 'bundle'],
  ['alice', 'access log', 'Access/GrantRole'],
  ['olga', 'trial-balance --json', '"ok":true'],
])('lets %s run %s', async (name, line, shown) => {
  const printed = await as(name, line);
  expect(printed).toContain(shown);
  expect(printed).not.toContain('"error"');
});

it.each([
  ['root', 'access revoke cert:Cards writer', 'grant_not_found'],
  ['root', 'access grant cards writer', 'wrong_usage'],
  ['root', 'access grant cert:x writer --codes 9-1', 'wrong_usage'],
  ['root', 'access grant cert:x writer --ledger NONE', 'wrong_usage'],
  ['root', 'access grant cert:x auditor --ledger EUR', 'wrong_usage'],
  ['root', 'status --tls-cert @root.crt --tls-key @bob.key', 'wrong_usage'],
  ['root', 'status --token-file @root.key', 'wrong_usage'],
  ['root', 'up --administrator ../ann', 'wrong_usage'],
  ['nobody', 'status', 'unauthenticated'],
  ['alice', 'audit export @other --tls-ca @bob.crt', 'untrusted_server'],
  ['guest', 'audit export @other', 'permission_denied'],
  ['guest', 'audit policy', 'permission_denied'],
  ['guest', 'transfer 1 2 3 --ledger EUR', 'permission_denied'],
])('tells %s, who runs %s, %s', async (name, line, code) => {
  expect(await as(name, line)).toContain(failed(code));
});

it('lets a writer who is no reader reserve and post', async () => {
  for (const id of [1, 2]) await as('cards', `account create ${id} --ledger EUR --code 1`);
  expect(await as('cards', 'transfer 1 2 3 --ledger EUR --pending --id 5')).toBe(
    'transfer 5: created, 3.00 EUR',
  );
  expect(await as('cards', 'transfer --post 5')).toContain('--accounts DEBIT,CREDIT');
  const post = 'transfer --post 5 --amount 1 --accounts 1,2 --ledger';
  expect(await as('cards', `${post} 203`)).toContain('pending_transfer_has_different_ledger');
  expect(await as('cards', `${post} EUR --id 6`)).toBe('transfer 6: created');
});

it('lets a second person decide under four eyes', async () => {
  expect(await as('root', 'access enable --four-eyes')).toBe('rights are in force, with four eyes');
  expect(await as('root', 'access grant cert:guest operator')).toContain(failed('approval_needed'));
  expect(await as('root', 'access approve 1')).toContain('own_request');
  expect(await as('bob', 'access approve 1')).toContain('request 1 is carried out');
  const add =
    'member add 2 --zone z1 --address 127.0.0.1:1 --peer-address 127.0.0.1:2 --cert-name b';
  expect(await as('olga', add)).toContain(failed('approval_needed'));
  expect(await as('guest', 'access list')).toContain('request 2 of cert:olga waits until');
  expect(await as('guest', 'access reject 2')).toContain('request 2 is dropped');
});

it("under four eyes, one administrator alone can't grant the right to read or to book", async () => {
  for (const role of ['auditor', 'writer'])
    expect(await as('root', `access grant cert:root ${role}`)).toContain(failed('approval_needed'));
  expect(await as('root', 'backup @copy')).toContain(failed('permission_denied'));
  expect(await as('root', 'account create 9 --ledger EUR --code 1')).toContain(
    failed('permission_denied'),
  );
  expect(await as('root', 'access revoke token:alice auditor')).toContain(
    failed('approval_needed'),
  );
  await as('bob', 'access approve 4');
  expect(await as('root', 'account create 9 --ledger EUR --code 1')).toBe('account 9: created');
  expect(await as('alice', 'access log --who cert:bob')).toContain(
    'request 4 of cert:root: grant writer to cert:root in all ledgers',
  );
});

it('waits for an approved change as the requesting command would have', async () => {
  expect(await as('olga', 'survive zone')).toContain(failed('approval_needed'));
  expect(await as('guest', 'access approve 6')).toContain('all units have switched');
  await as(
    'olga',
    'member add 2 --zone z1 --address 127.0.0.1:1 --peer-address 127.0.0.1:2 --cert-name b',
  );
  // Server 2 never starts.
  expect(await as('guest', 'access approve 7 --timeout 1')).toMatch(
    /"timeout".*server 2 catches up|server 2 catches up.*"timeout"/,
  );
  expect(await as('olga', 'member remove 2')).toContain(failed('approval_needed'));
  expect(await as('guest', 'access approve 8')).toContain(
    'server 2 has been removed: stop it, and',
  );
});
