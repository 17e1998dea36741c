import { rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Access, AccessRole } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster, Survives } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { KeyUse } from '../../system/tls/certificate.ts';
import { type CertSubject, issueCert, validFor } from '../../system/tls/issue.ts';
import { ACCESS_LOG_FOLDER } from '../access-log/format.ts';
import { GuardedCluster, type Limits, ROOT, u128 } from './testing/cluster.ts';
import type { TestUser } from './testing/user.ts';

const { method } = Access;
const BOB = 'cert:bob';
const read = (user: TestUser) => user.call(Ledger.method.queryAccounts, {});

// Each step builds on those before it.
describe('a cluster that began without rights', () => {
  let cluster: GuardedCluster;
  const enable = async (request = {}) =>
    (await cluster.as(ROOT)).call(method.enableRights, request);
  const approve = async (name: string, number: number) =>
    (await cluster.as(name)).call(method.approve, { number });

  beforeAll(async () => {
    cluster = await GuardedCluster.start(1, { administrators: [], plaintext: 'all' });
  });
  afterAll(() => cluster.remove());

  it('gives every common name all rights, and a token alone none', async () => {
    await read(await cluster.as('cert:any'));
    await expect(read(await cluster.as('token:any'))).rejects.toThrow(
      'only once rights are in force',
    );
  });

  it.each<[string, Partial<CertSubject>]>([
    ['uri:spiffe://bank.example/any', { uris: ['spiffe://bank.example/any'] }],
    ['dns:any.bank.example', { hosts: ['any.bank.example'] }],
    ['dn:CN=any,CN=Users', { commonNames: ['Users', 'any'] }],
  ])('lets %s in only while it has a role', async (name, subject) => {
    const all = { commonNames: [], hosts: [], uses: [KeyUse.client], ...subject };
    const pair = issueCert(all, cluster.pki.ca, validFor(1));
    const user = cluster.connect({ pair });
    const refused = `UNAUTHENTICATED unauthenticated: ${name} has no role`;
    await expect(read(user)).rejects.toThrow(refused);
    await expect(user.call(Cluster.method.getTopology, {})).rejects.toThrow(refused);
    const token = await cluster.provider.sign('any');
    await expect(read(cluster.connect({ pair, token }))).rejects.toThrow(refused);
    await cluster.grant(name, 'reader');
    await read(user);
    await cluster.revoke(name, 'reader');
    await expect(read(user)).rejects.toThrow(refused);
  });

  it('enforces rights only when nobody can bypass them or be locked out', async () => {
    await expect(enable()).rejects.toThrow(
      /server 1 speaks plaintext.*server 1 names no administrator/,
    );
    await cluster.stop(1);
    await cluster.start(1);
    await cluster.ready();
    await expect(enable({ fourEyes: true })).rejects.toThrow('nobody could approve');
    await read(await cluster.as('cert:any'));
    expect((await enable({ keepLocal: true })).changed).toBe(true);
    await expect(read(await cluster.as('cert:any'))).rejects.toThrow('PERMISSION_DENIED');
    await read(await cluster.as('local'));
  });

  it.each<[string, Limits, string]>([
    ['', {}, 'is not a valid name'],
    ['cert:', {}, 'is not a valid name'],
    ['cards', {}, 'write cert:COMMON-NAME'],
    ['server:1', {}, 'is not a valid name'],
    ['cert:a\u202eb', {}, 'invisible characters'],
    ['cert:a', { ledgers: [978, 5] }, 'there is no ledger 5'],
    ['cert:a', { ledgers: [0] }, 'leave the list empty for all ledgers'],
    ['cert:a', { codes: [{ first: 1999, last: 1000 }] }, 'write 1000-1999'],
    ['cert:a', { codes: [{ first: 1, last: 65_536 }] }, 'a code is 1 to 65535'],
    ['cert:a', { transfersPerSecond: 5 }, 'only a writer'],
  ])('refuses a grant to %j with %j', async (name, limits, text) => {
    await expect(cluster.grant(name, 'reader', limits)).rejects.toThrow(
      new RegExp(`^INVALID_ARGUMENT .*${text}`),
    );
  });

  it('writes no endless list of ledgers into the registry', async () => {
    const ledgers = Array.from({ length: 257 }, () => 978);
    await expect(cluster.grant('cert:a', 'reader', { ledgers })).rejects.toThrow('at most 256');
  });

  it('keeps its last administrator', async () => {
    await expect(cluster.revoke('local', 'administrator')).rejects.toThrow('last_administrator');
  });

  it('with four eyes, makes an operator only once somebody else has approved', async () => {
    await expect(enable({ fourEyes: true })).rejects.toThrow('two administrators other than local');
    await cluster.grant(BOB, 'administrator');
    await enable({ fourEyes: true });
    await expect(cluster.grant('cert:ops', 'operator')).rejects.toThrow(
      "'evenkeel access approve 1'",
    );
    const ops = await cluster.as('cert:ops');
    expect((await ops.call(method.whoAmI, {})).grants).toEqual([]);
    await expect(approve(ROOT, 1)).rejects.toThrow('PERMISSION_DENIED own_request');
    await expect(approve('local', 1)).rejects.toThrow('PERMISSION_DENIED permission_denied: local');
    expect((await approve(BOB, 1)).text).toBe('grant operator to cert:ops');
    expect((await ops.call(method.whoAmI, {})).grants).toMatchObject([
      { role: AccessRole.OPERATOR },
    ]);
  });

  it('changes audit keys once, when a second administrator has approved', async () => {
    const local = await cluster.as('local');
    // A signature begins with the hash of its key.
    const signer = async () => {
      await local.call(Audit.method.seal, {});
      const { note } = await local.call(Audit.method.getCheckpoint, { log: 1 });
      return /^— \S+ (.{5})/m.exec(note)![1];
    };
    const before = await signer();
    const bob = await cluster.as(BOB);
    await expect(bob.call(Audit.method.rotateKeys, {})).rejects.toThrow('request 2 waits');
    await expect(approve('cert:ops', 2)).rejects.toThrow('may not decide on request 2');
    expect(await signer()).toBe(before);
    await approve(ROOT, 2);
    expect(await signer()).not.toBe(before);
    // The file has no third secret, so another change would fail.
    await approve(ROOT, 2);
  });

  it('needs approval for whatever gives a server more books or changes the commit rule', async () => {
    const ops = await cluster.as('cert:ops');
    const { moveUnit, placeUnit, balanceUnits, setKeepers, survive } = Cluster.method;
    for (const ask of [
      () => ops.call(survive, { survives: Survives.ZONE }),
      () => ops.call(survive, { survives: Survives.CITY }),
      () => ops.call(moveUnit, { unitId: 1, fromServerId: 1, toServerId: 2 }),
      () => ops.call(placeUnit, { unitId: 1, zones: ['z1'] }),
      () => ops.call(placeUnit, { unitId: 1 }),
      () => ops.call(balanceUnits, { apply: true, copies: 5 }),
      () => ops.call(setKeepers, { serverIds: [1, 2] }),
    ]) {
      await expect(ask()).rejects.toThrow('approval_needed');
    }
    await expect(ops.call(setKeepers, { serverIds: [1, 1] })).rejects.toThrow('given twice');
    await expect(ops.call(balanceUnits, {})).rejects.toThrow('too_few_zones');
    await ops.call(Cluster.method.addZone, { zone: 'z9', city: 'shanghai' });
    await expect(approve('cert:ops', 3)).rejects.toThrow('own_request');
    expect((await approve(BOB, 3)).change).toMatchObject({ survives: 'zone' });
    await expect(approve(BOB, 4)).rejects.toThrow('too_few_cities');
    const { waiting } = await ops.call(method.listGrants, {});
    expect(waiting.map(({ text }) => text)).toEqual([
      'make commits survive the loss of a city',
      'move unit 1 from server 1 to server 2',
      'limit unit 1 to zones z1',
      'let unit 1 live in any zone',
      'spread the units over all servers, with 5 replicas each',
      'keep all units on servers 1 and 2',
    ]);
    for (const { number } of waiting) await ops.call(method.reject, { number });
  });

  it('needs approval for membership changes, and keeps a failed one waiting', async () => {
    const ops = await cluster.as('cert:ops');
    const server = {
      id: 2,
      zone: 'z1',
      address: cluster.addresses[0]!,
      peerAddress: cluster.addresses[0]!,
    };
    const count = async () => (await ops.call(Cluster.method.getTopology, {})).servers.length;
    await expect(ops.call(Cluster.method.removeServers, { serverIds: [1] })).rejects.toThrow(
      'request 10',
    );
    await expect(ops.call(Cluster.method.addServer, { server })).rejects.toThrow('request 11');
    await expect(approve(BOB, 10)).rejects.toThrow('last_voter');
    expect(await count()).toBe(1);
    expect((await approve(BOB, 11)).change).toMatchObject({ addedServerId: 2 });
    expect(await count()).toBe(2);
    const { waiting } = await ops.call(method.listGrants, {});
    expect(waiting).toMatchObject([{ number: 10, text: 'remove servers 1', askedBy: 'cert:ops' }]);
    await ops.call(method.reject, { number: 10 });
    await expect(approve(BOB, 10)).rejects.toThrow('NOT_FOUND');
  });

  it("adds no server under a member's certName, be it given or the host", async () => {
    const ops = await cluster.as('cert:ops');
    const add = (certName: string) => {
      const server = { id: 3, zone: 'z1', address: '127.0.0.1:1', peerAddress: '127.0.0.1:2' };
      return ops.call(Cluster.method.addServer, { server, certName });
    };
    await expect(add('Server-1')).rejects.toThrow('server 1 has the certName server-1 already');
    await expect(add('')).rejects.toThrow('server 2 has the certName 127.0.0.1 already');
    await expect(add('server-3')).rejects.toThrow('approval_needed');
  });

  it("books, but takes no administrative call, while its access log can't be written", async () => {
    await cluster.stop(1);
    const folder = cluster.path(`data-1/${ACCESS_LOG_FOLDER}`);
    rmSync(folder, { recursive: true });
    writeFileSync(folder, '');
    await cluster.start(1);
    await cluster.ready();
    const local = await cluster.as('local');
    const add = () => local.call(Cluster.method.createLedger, { number: 7, currency: 'Points' });
    await expect(add()).rejects.toThrow('access_log_failed');
    await local.call(Ledger.method.createAccounts, {
      accounts: [{ id: u128(1), ledger: 978, code: 1 }],
    });
    rmSync(folder);
    expect((await add()).existed).toBe(false);
  });
});

it('keeps one of two administrators who revoke each other at once, on two servers', async () => {
  const cluster = await GuardedCluster.start(3);
  onTestFinished(() => cluster.remove());
  const names = ['cert:ann', BOB];
  const root = await cluster.as(ROOT);
  const role = AccessRole.ADMINISTRATOR;
  for (const name of names) await cluster.grant(name, 'administrator');
  const users = await Promise.all(names.map((name, i) => cluster.as(name, i + 2)));
  for (const user of users)
    await expect.poll(() => user.call(method.listGrants, {}), { timeout: 60_000 }).toBeDefined();
  const ends = await Promise.allSettled(
    users.map((user, i) => user.call(method.revokeRole, { name: names[1 - i]!, role })),
  );
  const winners = names.filter((_, i) => ends[i]!.status === 'fulfilled');
  expect(winners).toHaveLength(1);
  const { grants } = await root.call(method.listGrants, {});
  expect(names.filter((name) => grants.some((one) => one.name === name))).toEqual(winners);
});

it("drops a revoked administrator's request, but not that of one removed from the configuration", async () => {
  const cluster = await GuardedCluster.start(1, { administrators: [ROOT, BOB, 'cert:set'] });
  onTestFinished(() => cluster.remove());
  for (const name of [BOB, 'cert:ann', 'cert:granted']) await cluster.grant(name, 'administrator');
  await (await cluster.as(ROOT)).call(method.enableRights, { fourEyes: true });
  for (const name of ['cert:set', 'cert:granted']) {
    const asked = (await cluster.as(name)).call(method.grantRole, {
      name,
      role: AccessRole.READER,
    });
    await expect(asked).rejects.toThrow('approval_needed');
  }
  await expect(cluster.revoke('cert:granted', 'administrator')).rejects.toThrow('request 3');
  await (await cluster.as(BOB)).call(method.approve, { number: 3 });
  await cluster.stop(1);
  await cluster.start(1, { administrators: [ROOT, BOB] });
  await cluster.ready();
  const { waiting } = await (await cluster.as(BOB)).call(method.listGrants, {});
  expect(waiting).toMatchObject([{ askedBy: 'cert:set' }]);
});

it('takes the role from a configured administrator on every server, unless she is the last', async () => {
  const cluster = await GuardedCluster.start(3, { administrators: [ROOT, BOB] });
  onTestFinished(() => cluster.remove());
  expect((await cluster.revoke(BOB, 'administrator')).changed).toBe(true);
  await expect(cluster.revoke(ROOT, 'administrator')).rejects.toThrow('last_administrator');
  await cluster.stop(3);
  await cluster.start(3, { administrators: [ROOT, BOB] });
  await cluster.ready();
  for (const at of [1, 3])
    await expect((await cluster.as(BOB, at)).call(method.listGrants, {})).rejects.toThrow(
      'PERMISSION_DENIED',
    );
});
