import { readdirSync, readFileSync } from 'node:fs';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster, numberOf, u128 } from './testing/cluster.ts';
import { AUDIENCE, ISSUER } from './testing/provider.ts';
import type { TestUser } from './testing/user.ts';
import { TokenKeys } from './token-keys.ts';
import { JwtVerifier } from './tokens.ts';

let cluster: GuardedCluster;
const member = async (name: string, groups: unknown) =>
  cluster.connect({ token: await cluster.provider.sign(name, { groups }) });

async function seenBy(user: TestUser): Promise<number[]> {
  const { accounts } = await user.call(Ledger.method.lookupAccounts, { ids: [1, 2, 3].map(u128) });
  return accounts.map(({ id }) => numberOf(id));
}

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant('cert:app', 'writer');
  await cluster.grant('group:tellers', 'reader', { codes: [{ first: 1, last: 1 }] });
  const accounts = [1, 2, 3].map((code) => ({ id: u128(code), ledger: 978, code }));
  await (await cluster.as('cert:app')).call(Ledger.method.createAccounts, { accounts });
});
afterAll(() => cluster.remove());

it('adds the grants of the groups in a token to those of its name', async () => {
  await cluster.grant('token:ann', 'reader', { codes: [{ first: 2, last: 2 }] });
  const ann = await member('ann', ['choir', 7, 'tellers', 'tellers']);
  expect(await seenBy(ann)).toEqual([1, 2]);
  expect(await ann.call(Access.method.whoAmI, {})).toMatchObject({
    name: 'token:ann',
    grants: [{ name: 'token:ann' }, { name: 'group:tellers' }],
  });
  expect(await seenBy(await member('ann', []))).toEqual([2]);
  expect(await seenBy(await member('bob', 'tellers'))).toEqual([1]);
});

it.each([
  [undefined],
  [null],
  [{ tellers: true }],
  [['Tellers']],
  [[['tellers']]],
  [['token:ann']],
])('gives nothing for the claim %j', async (groups) => {
  await expect(seenBy(await member('tellers', groups))).rejects.toThrow('PERMISSION_DENIED');
});

it('says so if the provider has left out too many groups', async () => {
  const token = await cluster.provider.sign('busy', { _claim_names: { groups: 'src1' } });
  await expect(seenBy(cluster.connect({ token }))).rejects.toThrow('its holder is in too many');
});

it('keeps the groups of another provider apart, and reads the claim that is set', async () => {
  const keys = await TokenKeys.open(cluster.path('keys.json'), () => {});
  const tokens = new JwtVerifier(keys, ISSUER, AUDIENCE, {
    label: 'pods',
    tokenGroupsClaim: 'roles',
  });
  const text = await cluster.provider.sign('ann', { groups: ['choir'], roles: ['tellers'] });
  expect((await tokens.check(text, 'host')).groups).toEqual(['group.pods:tellers']);
});

it('ends the stream of a member when the group loses its role', async () => {
  await cluster.grant('group:feeds', 'reader');
  const stream = (await member('fay', ['feeds'])).open(Ledger.method.watchEvents);
  stream.send({ unit: 1, tellCaughtUp: true });
  stream.call.end();
  await new Promise((resolve) => stream.call.once('data', resolve));
  await cluster.revoke('group:feeds', 'reader');
  expect((await stream.ended).code).toBe(status.PERMISSION_DENIED);
});

it('holds each member to the rate of the group', async () => {
  await cluster.grant('group:payers', 'writer', { transfersPerSecond: 1 });
  const transfers = Array.from({ length: 500 }, (_, i) => ({ id: u128(i + 1), ledger: 978 }));
  const pay = async (name: string) =>
    (await member(name, ['payers'])).call(Ledger.method.createTransfers, { transfers });
  await pay('pat');
  await expect(pay('pat')).rejects.toThrow("token:pat is over its grant's limit of 1 ");
  await pay('pam');
});

it('logs a member by name, and backs up in a format that older jobs refuse', async () => {
  await cluster.grant('group:audit', 'auditor');
  const aud = await member('aud', ['audit']);
  const backup = aud.open(Audit.method.backup);
  const bytes: Buffer[] = [];
  backup.call.on('data', (part: Buffer) => bytes.push(part));
  backup.send({});
  backup.call.end();
  await backup.ended;
  expect(Buffer.concat(bytes).toString()).toMatch(/"format": ?6.*group:audit/s);
  const folder = cluster.path('data-1/access-log/calls');
  const log = readdirSync(folder).map((name) => readFileSync(`${folder}/${name}`, 'utf8'));
  expect(log.join('')).toMatch(/token:aud.*Audit\/Backup.*begun/);
});

it('makes no group an administrator', async () => {
  const why = "a group can't be administrator";
  await expect(cluster.grant('group:it', 'administrator')).rejects.toThrow(why);
  await expect(cluster.start(1, { administrators: ['group:it'] })).rejects.toThrow(why);
});

it('counts members as persons under four eyes, and drops their requests with the role', async () => {
  await cluster.grant('group:ops', 'operator');
  await cluster.grant('token:own', 'operator');
  await cluster.grant('cert:second', 'administrator');
  const second = await cluster.as('cert:second');
  await second.call(Access.method.enableRights, { fourEyes: true });
  const olga = await member('olga', ['ops']);
  for (const user of [olga, await member('own', ['ops'])]) {
    const asked = user.call(Cluster.method.removeServers, { serverIds: [9] });
    await expect(asked).rejects.toThrow('approval_needed');
  }
  await expect(olga.call(Access.method.approve, { number: 1 })).rejects.toThrow('somebody else');
  await expect(cluster.revoke('group:ops', 'operator')).rejects.toThrow('request 3 waits');
  await second.call(Access.method.approve, { number: 3 });
  const { waiting } = await second.call(Access.method.listGrants, {});
  expect(waiting.map(({ askedBy }) => askedBy)).toEqual(['token:own']);
});
