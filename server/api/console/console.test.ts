import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { Agent, type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { fromBinary } from '@bufbuild/protobuf';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Audit } from '../../../proto/evenkeel/v1/audit_pb.ts';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { encodeMessage } from '../../core/codec/messages.ts';
import { issueCa, issueClient } from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import { GuardedCluster, numberOf, u128 } from '../access/testing/cluster.ts';
import { TestProvider } from '../access/testing/provider.ts';
import { REQUEST_BYTES_MAX } from './limits.ts';

const FIGURES = 'Console/GetFigures';

let cluster: GuardedCluster;
let port: number;

beforeAll(async () => {
  port = (await freePorts(1))[0]!;
  cluster = await GuardedCluster.start(1, { plaintext: 'off', consolePorts: [port] });
  await cluster.grant('cert:all', 'writer');
  await cluster.grant('cert:all', 'operator');
  await cluster.grant('token:euro', 'reader', { ledgers: [978] });
  const accounts = [978, 840].map((ledger, i) => ({ id: u128(i + 1), ledger, code: 1 }));
  await (await cluster.as('cert:all')).call(Ledger.method.createAccounts, { accounts });
});
afterAll(() => cluster.remove());

async function ask(path: string, options: RequestOptions = {}, body?: Buffer, send = request) {
  const ca = readFileSync(cluster.pki.caFile);
  const asking = send({ host: '127.0.0.1', port, path, ca, agent: false, ...options }).end(body);
  const [response] = (await once(asking, 'response')) as [IncomingMessage];
  const bytes = await buffer(response);
  return { bytes, headers: response.headers, text: `${response.statusCode} ${bytes.toString()}` };
}

function call(
  name: string,
  options: RequestOptions = {},
  body: Buffer = Buffer.alloc(0),
  send = request,
) {
  const headers = { 'content-type': 'application/protobuf', ...(options.headers as object) };
  return ask(`/api/${name}`, { method: 'POST', ...options, headers }, body, send);
}

const holding = (name: string) => pemOf(issueClient(cluster.pki.ca, name));
const bearing = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });

function oneConnection(): Agent {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  return agent;
}

function logged(chain: string, who: string): string[] {
  const folder = cluster.path(`data-1/access-log/${chain}`);
  return readdirSync(folder)
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1))
    .map((line) => JSON.parse(line) as Record<string, string>)
    .filter((record) => record.who === who)
    .map((record) => `${record.call} ${record.outcome}`);
}

it('gives the page to anybody over TLS, and nothing of the cluster without a name', async () => {
  const page = await ask('/');
  expect(page.text).toMatch(/^200 <!doctype html>/);
  expect(page.headers['content-security-policy']).toMatch(
    /^default-src 'none'; script-src 'self' 'sha256-[^ ]+';/,
  );
  expect((await call(FIGURES)).text).toMatch(/^401 .*no certificate was shown/);
  expect((await call(FIGURES, pemOf(issueClient(issueCa('other'), 'all')))).text).toMatch(/^401 /);
  expect((await call(FIGURES, bearing(await new TestProvider().sign('euro')))).text).toMatch(
    /^401 /,
  );
  expect((await call(FIGURES, holding('guest'))).text).toMatch(
    /^200 {"viewer":{"name":"cert:guest","roles":\[\]/,
  );
});

it('gives the history to whoever may see the metrics, and refuses a malformed time', async () => {
  const history = 'Console/GetHistory';
  expect((await call(history)).text).toMatch(/^401 /);
  expect((await call(history, holding('guest'))).text).toMatch(/^200 .*"changes":\[{"atMs":\d+/);
  expect((await call(history, holding('guest'), Buffer.from('-1'))).text).toMatch(/^400 .*untilMs/);
});

it('reports the time of the last backup', async () => {
  await cluster.grant('cert:backup', 'auditor');
  const timeMs = Date.now() - 60_000;
  const job = await cluster.as('cert:backup');
  await job.call(Audit.method.confirmBackup, { timeMs: BigInt(timeMs) });
  // The server caches its metrics for METRICS_CACHE_MS, so the first response may be older.
  await expect
    .poll(async () => (await call(FIGURES, holding('all'))).text)
    .toContain(`"lastBackupMs":${timeMs}`);
});

it('takes a bound token only from the browser that has its certificate', async () => {
  const pair = issueClient(cluster.pki.ca, 'browser');
  const bound = bearing(await cluster.provider.signBound('euro', pair));
  expect((await call(FIGURES, { ...bound, ...pemOf(pair) })).text).toMatch(/^200 .*"token:euro"/);
  for (const shown of [{}, holding('browser')]) {
    expect((await call(FIGURES, { ...bound, ...shown })).text).toMatch(/^401 .*bound to a cert/);
  }
});

it('is no way round TLS, and answers plaintext under no foreign name', async () => {
  const plain = plainRequest as typeof request;
  expect((await ask('/', {}, undefined, plain)).text).toMatch(/^403 .*does not accept plaintext/);
  expect((await call(FIGURES, {}, undefined, plain)).text).toMatch(
    /^401 .*does not accept plaintext/,
  );
  expect((await call(FIGURES, { headers: { host: 'b.example' } }, undefined, plain)).text).toMatch(
    /^421 /,
  );
});

it('holds a reader to their grant', async () => {
  const { input, output } = Ledger.method.lookupAccounts;
  const both = encodeMessage(input, { ids: [u128(1), u128(2)] });
  const { bytes } = await call(
    'Ledger/LookupAccounts',
    bearing(await cluster.provider.sign('euro')),
    both,
  );
  expect(fromBinary(output, bytes).accounts.map(({ id }) => numberOf(id))).toEqual([1]);
  expect((await call('Ledger/LookupAccounts', holding('all'), both)).text).toMatch(
    /^403 .*role reader/,
  );
  expect((await call('Console/GetCheckpoints', holding('all'))).text).toMatch(
    /^403 .*role auditor/,
  );
});

it('has no call that changes anything, and takes no new epoch', async () => {
  const all = [Ledger, Bank, Cluster, Audit, Access].flatMap(({ name, methods }) =>
    methods.map((method) => `${name}/${method.name}`),
  );
  const own = { ...holding('all'), agent: oneConnection() };
  const served: string[] = [];
  for (const name of all)
    if (!(await call(name, own)).text.startsWith('404 {"code":"unimplemented"')) served.push(name);
  expect(served.filter((name) => !/\/(Lookup|Get|Query|List|Resolve)/.test(name))).toEqual([]);
  expect(served).toHaveLength(19);
  expect((await call('Cluster/GetTrialBalance', own)).text).toMatch(/^400 .*starts no new epoch/);
  const taken = await (await cluster.as('cert:all')).call(Cluster.method.getTrialBalance, {});
  expect(taken.epoch).toBe(1);
});

it("refuses another site's calls, though the browser shows its certificate", async () => {
  const from = (origin: string, method = 'POST') =>
    call(FIGURES, { ...holding('all'), method, headers: { origin } });
  for (const origin of ['https://b.example', 'null', `http://127.0.0.1:${port}`]) {
    for (const method of ['POST', 'OPTIONS']) {
      const { text, headers } = await from(origin, method);
      expect(text).toMatch(/^403 .*foreign_origin/);
      expect(headers).not.toHaveProperty('access-control-allow-origin');
    }
  }
  const known = `https://localhost:${port}`;
  expect((await from(known)).headers['access-control-allow-origin']).toBe(known);
});

it('refuses requests of another form or size', async () => {
  const own = holding('all');
  expect((await call(FIGURES, { ...own, method: 'GET' })).text).toMatch(/^405 /);
  expect((await call(FIGURES, { ...own, headers: { 'content-type': 'text/plain' } })).text).toMatch(
    /^415 /,
  );
  const long = { ...own, headers: { 'content-length': REQUEST_BYTES_MAX + 1 } };
  expect((await call(FIGURES, long)).text).toMatch(/^413 /);
  expect((await call('Cluster/GetTrialBalance', own, Buffer.of(0xff))).text).toMatch(/^400 /);
});

it("serves the page's modules, and no other file", async () => {
  const { text, headers } = await ask('/console/wire/buckets.ts');
  expect(text).toMatch(/^200 .*export function bucketOf\(ms +\)/s);
  expect(
    (await ask('/console/wire/buckets.ts', { headers: { 'if-none-match': headers.etag } })).text,
  ).toBe('304 ');
  const others = [
    '/package.json',
    '/cmd/main.ts',
    '/console/../cmd/main.ts',
    '/console/wire/buckets.test.ts',
    '/console/none.ts',
    '/lib/protobuf/../../package.json',
  ];
  for (const path of others) expect((await ask(path)).text).toMatch(/^404 /);
});

it("counts a browser's connections against a grant's limit, with those of gRPC", async () => {
  await cluster.grant('cert:one', 'reader', { connections: 1 });
  const own = { ...holding('one'), agent: oneConnection() };
  expect((await call(FIGURES, own)).text).toMatch(/^200 /);
  expect((await call(FIGURES, holding('one'))).text).toMatch(/^429 .*limit of 1 connection/);
  await expect((await cluster.as('cert:one')).call(Access.method.whoAmI, {})).rejects.toThrow(
    /limit of 1/,
  );
});

it('tells only an auditor who booked a transfer', async () => {
  await cluster.grant('token:clerk', 'writer');
  await cluster.grant('cert:examiner', 'auditor');
  const clerk = await cluster.as('token:clerk');
  await clerk.call(Ledger.method.createAccounts, {
    accounts: [{ id: u128(90), ledger: 978, code: 1 }],
  });
  const accounts = { debitAccountId: u128(1), creditAccountId: u128(90) };
  const transfers = [{ id: u128(777), ...accounts, amount: u128(1), ledger: 978, code: 1 }];
  await clerk.call(Ledger.method.createTransfers, { transfers });
  const authorFor = async (name: string, id: number) =>
    (await call('Console/GetAuthor', holding(name), Buffer.from(`${id} ${Date.now()}`))).text;
  await expect
    .poll(() => authorFor('examiner', 777), { timeout: 30_000 })
    .toContain('{"who":"token:clerk","call":"Ledger/CreateTransfers","outcome":"created"}');
  expect(await authorFor('examiner', 77)).toBe('200 []');
  expect(await authorFor('all', 777)).toMatch(/^403/);
});

it("logs an auditor's reads and refusals, but a poll only once a connection", async () => {
  await cluster.grant('cert:ida', 'auditor');
  const own = { ...holding('ida'), agent: oneConnection() };
  const first = encodeMessage(Cluster.method.getTrialBalance.input, { epoch: 99 });
  for (let i = 0; i < 2; i++) {
    await call(FIGURES, own);
    await call('Console/GetCheckpoints', own);
    await call('Cluster/GetTrialBalance', own, first);
  }
  await cluster.revoke('cert:ida', 'auditor');
  expect((await call('Console/GetCheckpoints', own)).text).toMatch(/^403 /);
  await cluster.stop(1);
  const trialBalance = [
    'Cluster/GetTrialBalance begun',
    'Cluster/GetTrialBalance invalid_argument',
  ];
  expect(logged('calls', 'cert:ida')).toEqual([
    ...['Console/GetFigures ok', 'Console/GetCheckpoints begun', 'Console/GetCheckpoints ok'],
    ...trialBalance,
    ...trialBalance,
  ]);
  expect(logged('refusals', 'cert:ida')).toEqual(['Console/GetCheckpoints permission_denied']);
});
