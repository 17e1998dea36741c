import { once } from 'node:events';
import { create, toBinary } from '@bufbuild/protobuf';
import { type StatusObject, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { AccessLog } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { until } from '../../../proto/testing/clock.ts';
import { Trailer } from '../../../proto/trailers.ts';
import { AuditExports } from '../../audit/export/exports.ts';
import { UnitGateway } from '../../core/gateway/gateway.ts';
import { KeyUse } from '../../system/tls/certificate.ts';
import { type CertSubject, issueCert, issueClient, validFor } from '../../system/tls/issue.ts';
import { framed, RawClient } from '../services/testing/raw-client.ts';
import { GuardedCluster, u128 } from './testing/cluster.ts';
import { TestProvider, writeKeys } from './testing/provider.ts';
import type { TestUser } from './testing/user.ts';

const { method } = Ledger;
let cluster: GuardedCluster;
let bank: TestUser;

/** Account 3 has another code than 1 and 2. */
const payment = (id: number, to = 2) => ({
  id: u128(id),
  debitAccountId: u128(1),
  creditAccountId: u128(to),
  amount: u128(4711),
  ledger: 978,
  code: 1,
});

async function countBooked(from: number, to: number): Promise<number> {
  const ids = Array.from({ length: to - from + 1 }, (_, i) => u128(from + i));
  return (await bank.call(method.lookupTransfers, { ids })).transfers.length;
}

async function watching(user: TestUser) {
  const watches = [1, 2].map((unit) => {
    const watch = user.open(method.watchEvents);
    watch.send({ unit });
    watch.call.end();
    return watch;
  });
  await until(() => watches.some(({ answers }) => answers.length > 0));
  return watches.find(({ answers }) => answers.length > 0)!;
}

/** Begins an export whose second piece takes until the export is closed. */
async function exporting(name: string): Promise<{ readonly ended: Promise<StatusObject> }> {
  await cluster.grant(name, 'auditor');
  const pieces = [{ path: 'bundle.json', bytes: Uint8Array.of(1) }];
  const closed = Promise.withResolvers<null>();
  const slow = vi.spyOn(AuditExports.prototype, 'export').mockReturnValue({
    next: async () => pieces.pop() ?? (await closed.promise),
    close: () => closed.resolve(null),
  });
  onTestFinished(() => slow.mockRestore());
  const stream = (await cluster.as(name)).open(Audit.method.export);
  stream.send({ scope: { case: 'all', value: true } });
  stream.call.end();
  await once(stream.call, 'data');
  return stream;
}

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  for (const role of ['reader', 'writer', 'auditor'] as const)
    await cluster.grant('cert:bank', role);
  bank = await cluster.as('cert:bank');
  const accounts = [1, 1, 2].map((code, i) => ({ id: u128(i + 1), ledger: 978, code }));
  await bank.call(method.createAccounts, { accounts });
});
afterAll(() => cluster.remove());

it('ends a stream of events that was opened before a revoke', async () => {
  await cluster.grant('cert:lake', 'reader');
  const watch = await watching(await cluster.as('cert:lake'));
  await cluster.revoke('cert:lake', 'reader');
  const before = watch.answers.length;
  await bank.call(method.createTransfers, { transfers: [payment(1), payment(2, 3)] });
  expect((await watch.ended).code).toBe(status.PERMISSION_DENIED);
  expect(watch.answers).toHaveLength(before);
});

it('ends an export that was begun before a revoke', async () => {
  const { ended } = await exporting('cert:ida');
  await cluster.revoke('cert:ida', 'auditor');
  expect((await ended).code).toBe(status.PERMISSION_DENIED);
});

it('answers all that a stream had begun before a revoke, and books nothing else', async () => {
  await cluster.grant('cert:till', 'writer');
  const stream = (await cluster.as('cert:till')).open(method.submitTransfers);
  let id = 1_000;
  const send = () => id < 9_000 && stream.send({ transfers: [payment(++id)], anyOrder: true });
  stream.call.on('data', send);
  for (let i = 0; i < 50; i += 1) send();
  await until(() => stream.answers.length > 100);
  await cluster.revoke('cert:till', 'writer');
  const { code, metadata } = await stream.ended;
  expect([code, metadata.get(Trailer.nothingDone)]).toEqual([
    status.PERMISSION_DENIED,
    ['permission_denied'],
  ]);
  expect(await countBooked(1_001, id)).toBe(stream.answers.length);
});

it.each([
  { first: 10, to: 3, anyOrder: true },
  { first: 20, to: 99, anyOrder: true },
  { first: 30, to: 3, anyOrder: false },
  { first: 40, to: 99, anyOrder: false },
])(
  'names the message that is out of scope, and claims no more than is true: %o',
  async ({ first, to, anyOrder }) => {
    await cluster.grant('cert:shop', 'writer', { codes: [{ first: 1, last: 1 }] });
    const stream = (await cluster.as('cert:shop')).open(method.submitTransfers);
    for (const [i, account] of [2, to, 2, 2].entries()) {
      stream.send({ transfers: [payment(first + i, account)], anyOrder });
    }
    const { code, metadata } = await stream.ended;
    expect([code, metadata.get(Trailer.message)]).toEqual([status.PERMISSION_DENIED, ['1']]);
    const isAllTold = (await countBooked(first, first + 3)) === stream.answers.length;
    expect(metadata.get(Trailer.nothingDone).length > 0).toBe(isAllTold);
    expect(isAllTold || !anyOrder).toBe(true);
    expect(stream.answers.length).toBeGreaterThan(0);
  },
);

it('counts each coalesced message as a request, and lets one with an unknown ledger fail alone', async () => {
  const creating = vi.spyOn(UnitGateway.prototype, 'createTransfers');
  onTestFinished(() => creating.mockRestore());
  await bank.call(method.createTransfers, { transfers: [payment(100)] });
  const gateway = creating.mock.contexts[0] as UnitGateway;
  const before = { ...gateway.ends };
  await cluster.grant('local', 'writer', { codes: [{ first: 1, last: 1 }] });
  const call = new RawClient(cluster.addresses[0]!).call('SubmitTransfers');
  const frames = (...transfers: ReturnType<typeof payment>[]) =>
    Buffer.concat(
      transfers.map((one) => {
        const { input } = method.submitTransfers;
        return framed(Buffer.from(toBinary(input, create(input, { transfers: [one] }))));
      }),
    );
  call.stream.write(frames(payment(101), payment(102), payment(103)));
  await until(() => call.answers.length === 3);
  call.stream.write(frames(payment(104), payment(105), { ...payment(106), ledger: 5 }));
  await until(() => call.code !== null);
  expect([call.code, call.answers.length]).toEqual([status.INVALID_ARGUMENT, 5]);
  expect(call.details).toMatch(/^message 5: unknown_ledger: transfers\[0\]/);
  expect(creating.mock.calls.map(([, count]) => count)).toEqual([1, 3, 3, 1, 1, 1]);
  expect(gateway.ends).toEqual({
    ...before,
    answered: before.answered + 5,
    refused: before.refused + 1,
  });
  expect(gateway.load.requests).toBe(0);
});

it('ends an empty stream that had ended before its token was checked', async () => {
  await cluster.grant('token:idle', 'writer');
  const stream = (await cluster.as('token:idle')).open(method.submitTransfers);
  stream.call.end();
  expect((await stream.ended).code).toBe(status.OK);
});

it('refuses a call whose request was held back until after a revoke', async () => {
  await cluster.grant('cert:ops', 'operator');
  const ops = await cluster.as('cert:ops');
  const held = ops.open(Cluster.method.createLedger);
  held.send({ number: 7, currency: 'Points' });
  await ops.call(Cluster.method.listLedgers, {});
  await cluster.revoke('cert:ops', 'operator');
  held.call.end();
  expect((await held.ended).code).toBe(status.PERMISSION_DENIED);
});

it('names a caller by its token before its certificate, and takes none over plaintext', async () => {
  const token = await cluster.provider.sign('alice');
  const both = cluster.connect({ token, pair: issueClient(cluster.pki.ca, 'root') });
  expect(await both.call(Access.method.whoAmI, {})).toMatchObject({
    name: 'token:alice',
    grants: [],
  });
  await expect(
    cluster.connect({ token, isPlain: true }).call(Access.method.whoAmI, {}),
  ).rejects.toThrow('UNAUTHENTICATED unauthenticated: a token is accepted only over TLS');
  const forged = cluster.connect({ token: `${token}x`, pair: issueClient(cluster.pki.ca, 'root') });
  await expect(forged.call(Access.method.listGrants, {})).rejects.toThrow('UNAUTHENTICATED');
});

it.each<[string, Partial<CertSubject>]>([
  ['uri:spiffe://bank.example/bank', { uris: ['spiffe://bank.example/bank'] }],
  ['dns:bank', { hosts: ['bank'] }],
  ['dns:server-1', { hosts: ['server-1'] }],
  ['dn:CN=bank,CN=Users', { commonNames: ['Users', 'bank'] }],
])('gives %s the grants of that name, and no others', async (name, subject) => {
  const all = { commonNames: [], hosts: [], uses: [KeyUse.client], ...subject };
  const user = cluster.connect({ pair: issueCert(all, cluster.pki.ca, validFor(1)) });
  const lookUp = () => user.call(method.lookupAccounts, { ids: [u128(1)] });
  await expect(lookUp()).rejects.toThrow(`${name} may not call`);
  await cluster.grant(name, 'reader');
  expect((await lookUp()).accounts).toHaveLength(1);
});

it('takes a bound token only with its certificate, also while a stream has it open', async () => {
  await cluster.grant('token:bound', 'reader');
  const pair = issueClient(cluster.pki.ca, 'app');
  const token = await cluster.provider.signBound('bound', pair);
  await watching(cluster.connect({ token, pair }));
  for (const shown of [{}, { pair: issueClient(cluster.pki.ca, 'app') }]) {
    const thief = cluster.connect({ token, ...shown });
    await expect(thief.call(Access.method.whoAmI, {})).rejects.toThrow('bound to a certificate');
    expect((await thief.open(method.submitTransfers).ended).code).toBe(status.UNAUTHENTICATED);
  }
});

it('logs administrative calls before and after, and refusals, but no payment', async () => {
  await cluster.grant('cert:logged', 'writer', { codes: [{ first: 1, last: 1 }] });
  const user = await cluster.as('cert:logged');
  await user.call(method.createTransfers, { transfers: [payment(50)] });
  await expect(
    user.call(method.createTransfers, { transfers: [payment(51, 3)] }),
  ).rejects.toThrow();
  const linesOf = async (chain: string) => {
    const { lines } = await bank.call(AccessLog.method.readAccessLog, { chain });
    return Buffer.from(lines)
      .toString()
      .split('\n')
      .filter((line) => line.includes('cert:logged'))
      .map((line) => JSON.parse(line) as object);
  };
  const refused = {
    who: 'cert:logged',
    from: '127.0.0.1',
    call: 'Ledger/CreateTransfers',
    outcome: 'permission_denied',
  };
  await expect
    .poll(() => linesOf('refusals'), { timeout: 30_000, interval: 200 })
    .toMatchObject([refused]);
  const granted = { who: 'cert:root', call: 'Access/GrantRole' };
  expect(await linesOf('calls')).toMatchObject([
    { ...granted, outcome: 'begun' },
    { ...granted, outcome: 'ok' },
  ]);
});

it("logs no feed's report, which comes every second, even if its caller is an auditor too", async () => {
  for (const role of ['reader', 'auditor'] as const) await cluster.grant('cert:lake', role);
  const user = await cluster.as('cert:lake');
  await user.call(Cluster.method.reportFeed, { name: 'events', beforeTimestamp: 1n });
  const { lines } = await bank.call(AccessLog.method.readAccessLog, { chain: 'calls' });
  expect(Buffer.from(lines).toString()).toContain('cert:lake');
  expect(Buffer.from(lines).toString()).not.toContain('Cluster/ReportFeed');
});

it('reads the access log from a time on', async () => {
  await cluster.grant('cert:latecomer', 'reader');
  const timestampMin = BigInt(Date.now() - 3_600_000) * 1_000_000n;
  const request = { chain: 'calls', timestampMin };
  const { lines } = await bank.call(AccessLog.method.readAccessLog, request);
  expect(Buffer.from(lines).toString()).toContain('cert:latecomer');
});

it('ends a stream with its token, and says that a new one will do', async () => {
  await cluster.grant('token:feed', 'reader');
  const watch = await watching(await cluster.as('token:feed'));
  const bundle = await exporting('token:feed');
  const { now } = Date;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 3_661_000);
  onTestFinished(() => later.mockRestore());
  const { code, metadata } = await watch.ended;
  expect([code, metadata.get(Trailer.nothingDone)]).toEqual([
    status.UNAUTHENTICATED,
    ['token_expired'],
  ]);
  expect((await bundle.ended).code).toBe(status.UNAUTHENTICATED);
});

// No token counts after this, so it comes last.
it("ends a stream when its token's key is withdrawn", async () => {
  await cluster.grant('token:old', 'reader');
  const watch = await watching(await cluster.as('token:old'));
  const bundle = await exporting('token:old');
  writeKeys(cluster.path('keys.json'), new TestProvider());
  const { code, metadata } = await watch.ended;
  expect([code, metadata.get(Trailer.keyUnknown)]).toEqual([status.UNAUTHENTICATED, ['1']]);
  expect((await bundle.ended).code).toBe(status.UNAUTHENTICATED);
});
