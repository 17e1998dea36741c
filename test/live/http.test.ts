// The HTTP/JSON port: of a server with TLS and rights in this process, and as `up` serves it.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { chain, toJson } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { AccessLog } from '../../proto/evenkeel/v1/access_log_pb.ts';
import { Bank, BankStatus } from '../../proto/evenkeel/v1/bank_pb.ts';
import { Ledger } from '../../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { CALLS } from '../../server/api/http/calls.ts';
import { misfitsOf } from '../../server/api/http/testing/document.ts';
import { translate } from '../../server/api/http/translate.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { pemOf } from '../../server/system/tls/pem.ts';
import { connect } from './support/cluster.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { BANK_LEDGER, openBank } from './support/institution.ts';
import { freePortRange } from './support/ports.ts';
import { serversIn } from './support/processes.ts';

const ROOT = join(import.meta.dirname, '../..');
const BIG = 2n ** 100n;
const PAYMENT = { debitAccountId: '1', creditAccountId: `${BIG}`, ledger: 978, code: 1 };
const LOOKUP = { ids: ['1'] };

interface How {
  /** `cert:NAME`, `nobody` for TLS without a certificate, or `local` for plaintext. */
  readonly as?: string;
  readonly method?: string;
  readonly headers?: http.OutgoingHttpHeaders;
}

let cluster: GuardedCluster;
let port: number;
const answers: [path: string, status: number, text: string][] = [];
const agents = new Map<string, http.Agent>();

function agentOf(name: string): http.Agent {
  if (!agents.has(name)) {
    const own = name.startsWith('cert:') && pemOf(issueClient(cluster.pki.ca, name.slice(5)));
    const tls = { ca: readFileSync(cluster.pki.caFile), servername: 'localhost', ...own };
    const options = { keepAlive: true, maxSockets: 1, ...tls };
    agents.set(name, name === 'local' ? new http.Agent(options) : new https.Agent(options));
  }
  return agents.get(name)!;
}

async function send(path: string, body: string, { as = 'cert:app', ...how }: How = {}) {
  const request = (as === 'local' ? http : https).request({
    ...{ host: '127.0.0.1', port, path, agent: agentOf(as), method: how.method ?? 'POST' },
    headers: { 'content-type': 'application/json', ...how.headers },
  });
  const [response] = (await once(request.end(body), 'response')) as [http.IncomingMessage];
  const answer = {
    status: response.statusCode!,
    headers: response.headers,
    text: await text(response),
  };
  if (CALLS.has(path) && request.method === 'POST')
    answers.push([path, answer.status, answer.text]);
  return answer;
}

async function call(name: string, body: object | string, how?: How) {
  const json = typeof body === 'string' ? body : JSON.stringify(body);
  const answer = await send(name.startsWith('/') ? name : `/v1/Ledger/${name}`, json, how);
  expect(answer.headers['content-type']).toBe('application/json');
  return { status: answer.status, headers: answer.headers, body: JSON.parse(answer.text) };
}

const book = (transfer: object, how?: How) =>
  call('CreateTransfers', { transfers: [transfer] }, how);

/** Gives what `--json` prints, which has large ids in hex. */
function inDecimal(result: object): unknown {
  return JSON.parse(JSON.stringify(toJson(result)).replace(/0x\w+/g, (hex) => `${BigInt(hex)}`));
}

beforeAll(async () => {
  [port] = (await freePorts(1)) as [number];
  cluster = await GuardedCluster.start(1, { httpListen: `127.0.0.1:${port}` });
  for (const name of ['cert:app', 'token:ann', 'local']) {
    await cluster.grant(name, 'writer');
    await cluster.grant(name, 'reader');
  }
  const accounts = ['1', `${BIG}`].map((id) => ({ id, ledger: 978, code: 1 }));
  expect((await call('CreateAccounts', { accounts })).body.results).toMatchObject([
    { status: 'created', ok: true },
    { status: 'created', ok: true },
  ]);
});

afterEach(() => {
  for (const [path, status, json] of answers.splice(0))
    expect(misfitsOf(path, status, JSON.parse(json)), `${path}: ${json}`).toEqual([]);
});

afterAll(async () => {
  for (const agent of agents.values()) agent.destroy();
  await cluster.remove();
});

test('books once, answers a refusal with 200, and reads what --json prints', async () => {
  const hold = { ...PAYMENT, id: `${BIG + 1n}`, amount: `${BIG}`, flags: 2, timeout: 600 };
  const [first] = (await book(hold)).body.results;
  expect((await book(hold)).body.results).toEqual([{ ...first, status: 'exists' }]);
  expect(await book({ ...hold, amount: '1' })).toMatchObject({
    status: 200,
    body: { results: [{ status: 'exists_with_different_amount', ok: false }] },
  });
  const client = connect(onTestFinished, cluster.addresses);
  expect((await call('LookupTransfers', { ids: [hold.id] })).body).toEqual(
    inDecimal({ transfers: await client.lookupTransfers([BIG + 1n]) }),
  );
  const accounts = await client.lookupAccounts([1n, BIG]);
  expect((await call('LookupAccounts', { ids: ['1', `${BIG}`] })).body).toEqual(
    inDecimal({ accounts: accounts.map((one) => ({ ...one, available: 0n })) }),
  );

  const post = { id: '2', pendingId: hold.id, flags: 4 };
  expect(await book(post)).toMatchObject({
    status: 400,
    body: { code: 'invalid_request', message: expect.stringMatching(/amount: not given.* "0"/) },
  });
  expect((await book({ ...post, amount: '0' })).body.results).toMatchObject([{ ok: true }]);
});

test('refuses a payment without an amount, and leaves its id usable', async () => {
  expect(await book({ ...PAYMENT, id: '3' })).toMatchObject({
    status: 400,
    body: { message: expect.stringContaining('transfers[0].amount: not given'), nothingDone: true },
  });
  expect((await book({ ...PAYMENT, id: '3', amount: '1' })).body.results[0].status).toBe('created');
});

test('says ok for each member of a chain that is booked as it was sent, and for no other', async () => {
  await cluster.grant('cert:writes', 'writer');
  const pay = (id: number, flags = 0, amount = '5') => ({ ...PAYMENT, id: `${id}`, amount, flags });
  const results = async (...transfers: object[]) =>
    (await call('CreateTransfers', { transfers }, { as: 'cert:writes' })).body.results;
  const oks = async (...transfers: object[]) =>
    (await results(...transfers)).map(({ ok }: { ok: boolean }) => ok);
  const post = { id: '12', pendingId: '11', amount: '4', flags: 4 + 1 };
  const noted = { ...pay(13), note: { text: 'Rent' } };
  const booked = [pay(10, 1), pay(11, 1 + 2), post, noted];
  const first = await results(...booked);
  const later = { status: 'linked_event_failed', chainExists: true, ok: true };
  expect(await results(...booked)).toEqual([
    { ...first[0], status: 'exists' },
    ...first.slice(1).map(({ timestamp }: { timestamp: string }) => ({ ...later, timestamp })),
  ]);
  expect(await oks(pay(10, 1), pay(11, 2))).toEqual([true, true]);
  expect(await oks(pay(10, 1), pay(14))).toEqual([true, false]);
  expect(await oks(pay(10, 1), pay(11, 1 + 2, '6'), post, noted)).toEqual([
    true,
    false,
    true,
    true,
  ]);
  expect(await oks(noted, pay(15, 1), { ...pay(16), code: 0 })).toEqual([true, false, false]);
  expect(await oks(pay(17, 1), noted)).toEqual([false, true]);

  const client = connect(onTestFinished, cluster.addresses);
  const accounts = (...ids: bigint[]) => chain(ids.map((id) => ({ id, ledger: 978, code: 1 })));
  const transfer = { debitAccountId: 1n, creditAccountId: BIG, amount: 1n, ledger: 978, code: 1 };
  const transfers = chain([20n, 21n].map((id) => ({ ...transfer, id })));
  for (const status of ['created', 'linked_event_failed']) {
    const both = [{ ok: true }, { status, ok: true }];
    expect(await client.createTransfers(transfers)).toMatchObject(both);
    expect(await client.createAccounts(accounts(20n, 21n))).toMatchObject(both);
  }
  expect(await client.createAccounts(accounts(20n, 22n))).toMatchObject([
    { ok: true },
    { ok: false },
  ]);
});

test('reads in pages', async () => {
  const first = (await call('QueryAccounts', { limit: 1 })).body;
  const second = (await call('QueryAccounts', { page_token: first.nextPageToken })).body;
  expect([first.accounts.length, second.accounts.length, second.nextPageToken]).toEqual([1, 3, '']);
  expect(second.accounts[0].id).not.toBe(first.accounts[0].id);
});

test('lends to a borrower, with a note that stays text', async () => {
  await openBank(cluster);
  await cluster.grant('cert:loans', 'lender', { ledgers: [BANK_LEDGER] });
  const bank = async (name: string, fields: object) => {
    const request = { ledger: BANK_LEDGER, borrower: '7', ...fields };
    return call(`/v1/Bank/${name}`, request, { as: 'cert:loans' });
  };
  expect((await bank('OpenLoan', { product: 1, limit: '5000' })).body.status).toBe('created');
  const note = { reference: '=1+1', text: '<script> 房租', metadata: { k: '"' } };
  const draw = { id: '1000', amount: '3600', note };
  expect((await bank('Draw', draw)).body).toMatchObject({ status: 'created', ok: true });
  expect((await bank('Draw', draw)).body).toMatchObject({ status: 'exists', ok: true });
  expect(await bank('Draw', { id: '1001', amount: '3600' })).toMatchObject({
    status: 200,
    body: { status: 'over_limit', ok: false },
  });
  expect((await bank('Repay', { id: '1002', amount: '600' })).body.paidPrincipal).toBe('600');
  expect((await bank('GetLoan', {})).body).toMatchObject({ ok: true, loan: { owed: '3000' } });
  expect(await bank('Draw', { ...draw, id: '1003', note: { text: 'a\n\u001b[2J' } })).toMatchObject(
    {
      status: 400,
      body: { code: 'invalid_request', message: expect.stringContaining('note.text') },
    },
  );
  const { transfers } = (await call('QueryTransfers', { reference: '=1+1', notes: true })).body;
  expect(transfers[0].transfer.note).toEqual({ ...note, valueDay: '2026-01-01' });
});

test("books a transfer before most of a reader's 200 previews that came earlier", async () => {
  await cluster.grant('cert:viewer', 'reader');
  const viewer = await cluster.as('cert:viewer');
  const schedule = { principal: '50000000', startDay: '2026-01-31', count: 600, every: '1m' };
  const request = { schedule, rate: '4.1234%', dayCount: 'ACT/ACT' };
  let waiting = 200;
  const previews = Array.from({ length: waiting }, () =>
    viewer.call(Bank.method.previewSchedule, request).finally(() => (waiting -= 1)),
  );
  await Promise.race(previews);
  const { body } = await book({ ...PAYMENT, id: '3000', amount: '0' });
  expect([body.results[0].ok, waiting > 100]).toEqual([true, true]);
  expect(new Set((await Promise.all(previews)).map(({ status }) => status))).toEqual(
    new Set([BankStatus.OK]),
  );
});

test("answers the rest of the bank's calls about an instalment loan", async () => {
  const bank = async (name: string, fields: object) => {
    const { body } = await call(`/v1/Bank/${name}`, fields, { as: 'local' });
    expect(body, name).toMatchObject({ ok: true });
    return body;
  };
  await cluster.grant('local', 'lender', { ledgers: [BANK_LEDGER] });
  const [ledger, day] = [BANK_LEDGER, '2026-01-01'];
  const loan = { ledger, borrower: '8', loan: 1 };
  const schedule = { principal: '100000', count: 6, every: '1m' };
  await bank('PreviewSchedule', {
    schedule: { ...schedule, startDay: day },
    rate: '10%',
    dayCount: 'ACT/360',
  });
  const { accounts } = await bank('OpenLoan', { ...loan, product: 1, schedule });
  await bank('Draw', { ...loan, id: '1010', amount: '100000' });
  await bank('CloseDay', { ledger, day });
  await bank('ChargeFee', { ...loan, id: '1011', amount: '100' });
  await bank('Repay', { ...loan, id: '1012', amount: '500' });
  await bank('ReverseRepayment', { ...loan, id: '1013', repaymentId: '1012' });
  await bank('Correct', { ...loan, id: '1014', kind: 'repayment', day, amount: '100' });
  await bank('SetLimit', { ledger, borrower: '7', id: '1015', limit: '6000' });
  await bank('WriteOff', { ...loan, id: '1016' });
  await bank('ClaimName', { ledger, accountId: accounts.current, name: 'LN-00008' });
  await bank('ResolveNames', { ledger, names: ['LN00008'], accountIds: [accounts.current] });
  expect((await bank('GetLoan', loan)).loan.scheduleTerms.balloon).toBe('0');
  await bank('ListInstitutions', {});
  await bank('GetDay', { ledger, day });
  for (const kind of ['balance_sheet', 'profit_and_loss'])
    await bank('GetReport', { ledger, kind });
  await bank('ListLoans', { ledger, borrower: '8' });
  for (const name of ['GetInstitution', 'ListDays', 'GetLoanBook']) await bank(name, { ledger });
});

test('authorizes every call, by certificate, token and role', async () => {
  for (const path of CALLS.keys()) {
    expect([path, await call(path, {}, { as: 'cert:stranger' })]).toMatchObject([
      path,
      { status: 403, body: { code: 'permission_denied', nothingDone: true } },
    ]);
  }
  const unnamed = { status: 401, body: { code: 'unauthenticated' } };
  expect(await call('LookupAccounts', 'not even JSON', { as: 'nobody' })).toMatchObject(unnamed);
  expect(await call('/openapi.json', '', { as: 'nobody', method: 'GET' })).toMatchObject(unnamed);
  const headers = { authorization: `Bearer ${await cluster.provider.sign('ann')}` };
  expect((await call('LookupAccounts', LOOKUP, { as: 'nobody', headers })).status).toBe(200);
  expect(await call('LookupAccounts', LOOKUP, { as: 'local', headers })).toMatchObject(unnamed);

  await cluster.grant('cert:yuan', 'writer', { ledgers: [156] });
  const payment = { ...PAYMENT, id: '3', amount: '1' };
  expect((await book(payment, { as: 'cert:yuan' })).status).toBe(403);

  await cluster.grant('cert:audrey', 'auditor');
  const auditor = await cluster.as('cert:audrey');
  await vi.waitFor(async () => {
    const { lines } = await auditor.call(AccessLog.method.readAccessLog, { chain: 'refusals' });
    expect(Buffer.from(lines).toString()).toMatch(/cert:stranger.*Ledger\/CreateAccounts/);
  }, 30_000);
});

test("holds a caller to its grant's rate and connections, with Retry-After", async () => {
  const busy = { status: 429, headers: { 'retry-after': '1' }, body: { code: 'overloaded' } };
  await cluster.grant('cert:slow', 'writer', { transfersPerSecond: 1 });
  const transfers = Array.from({ length: 100 }, (_, i) => ({
    ...PAYMENT,
    amount: '0',
    id: `${100 + i}`,
  }));
  await call('CreateTransfers', { transfers }, { as: 'cert:slow' });
  expect(await call('CreateTransfers', { transfers }, { as: 'cert:slow' })).toMatchObject(busy);

  await cluster.grant('cert:single', 'reader', { connections: 1 });
  const byGrpc = await cluster.as('cert:single');
  await byGrpc.call(Ledger.method.lookupAccounts, { ids: [Uint8Array.of(1)] });
  expect(await call('LookupAccounts', LOOKUP, { as: 'cert:single' })).toMatchObject(busy);
});

test.each<[code: string, status: number, name: string, body: string, how: How]>([
  ['invalid_request', 400, 'CreateTransfers', '{"transfers": [{"amount": 5}]}', {}],
  ['unknown_ledger', 400, 'QueryAccounts', '{"ledger": 123456}', {}],
  ['foreign_origin', 403, 'QueryAccounts', '{}', { headers: { origin: 'null' } }],
  ['account_not_found', 404, 'GetAccountBalance', '{"accountId": "77"}', {}],
  ['unknown_call', 404, 'WatchEvents', '{}', {}],
  ['unknown_call', 404, '/v1/Cluster/ListLedgers', '{}', {}],
  ['wrong_method', 405, 'QueryAccounts', '', { method: 'GET' }],
  [
    'other_cluster',
    409,
    'QueryAccounts',
    '{}',
    { headers: { 'evenkeel-cluster': 'bd'.repeat(16) } },
  ],
  ['message_too_large', 413, 'QueryAccounts', '{}'.padEnd(2 ** 20 + 1), {}],
  [
    'message_too_large',
    413,
    'QueryAccounts',
    '{}'.padEnd(8 << 20),
    { headers: { 'transfer-encoding': 'chunked' } },
  ],
  ['wrong_content_type', 415, 'QueryAccounts', '{}', { headers: { 'content-type': 'text/plain' } }],
  ['foreign_host', 421, 'QueryAccounts', '{}', { as: 'local', headers: { host: 'other.example' } }],
])('refuses with %s and status %i, and goes on', async (code, status, name, body, how) => {
  expect(await call(name, body, how)).toMatchObject({ status, body: { code } });
  expect((await call('QueryAccounts', '{}', { as: how.as ?? 'cert:app' })).status).toBe(200);
});

test("takes 1 MiB, tells the cluster's id, and describes itself under two paths", async () => {
  const headers = { 'evenkeel-cluster': 'any' };
  expect(await call('QueryAccounts', '{}'.padEnd(2 ** 20), { headers })).toMatchObject({
    status: 200,
    headers: { 'evenkeel-cluster': 'ac'.repeat(16) },
  });
  for (const path of ['/openapi.json', '/v1/openapi.json']) {
    const { body } = await call(path, '', { as: 'cert:stranger', method: 'GET' });
    expect(Object.keys(body.paths)).toEqual([...CALLS.keys()]);
  }
});

test('parses and writes no JSON on the logic thread, which is the thread of this test', async () => {
  const stacks: string[] = [];
  for (const name of ['parse', 'stringify'] as const) {
    const real = JSON[name] as (...given: unknown[]) => string;
    const spy = vi.spyOn(JSON, name).mockImplementation((...given: unknown[]) => {
      stacks.push(new Error().stack!);
      return real(...given);
    });
    onTestFinished(() => spy.mockRestore());
  }
  const ours = () =>
    stacks.filter((stack) => /server\/(api\/(http|services|jobs)|system\/net)\//.test(stack));
  const path = '/v1/Ledger/LookupAccounts';
  expect((await send(path, '{"ids": ["1"]}')).text).toContain('"debitsPosted"');
  expect((await send(path, '{"ids": [1]}')).text).toContain('"invalid_request"');
  expect((await send('/nothing', '')).text).toContain('"unknown_call"');
  expect(ours()).toEqual([]);
  await translate({ kind: 'request', path, bytes: Buffer.from('{}') });
  expect(ours()).toHaveLength(1);
});

test("`up` serves the manual's examples, and answers 503 while it has no majority", async () => {
  const first = await freePortRange(33);
  const data = join(tempFolder(onTestFinished), 'data');
  const up = new Command(onTestFinished, ['up', '--data', data, '--port', `${first}`, '--json']);
  await up.says('stdout', /\n/, 90_000);
  const running = JSON.parse(up.stdout);
  const urls = [20, 21, 22].map((offset) => `http://127.0.0.1:${first + offset}`);
  expect(running).toMatchObject({ http: urls[0], servers: urls.map((url) => ({ http: url })) });

  const anyTime = (json: string) => json.trim().replace(/"timestamp":"\d+"/g, '');
  const examples = ['README.md', 'docs/develop/http.md'].flatMap((page) => [
    ...readFileSync(join(ROOT, page), 'utf8').matchAll(/^\$ (curl .*?')\n(\{.*?)$/gms),
  ]);
  expect(examples).toHaveLength(3);
  for (const [i, [, command, printed]] of examples.entries()) {
    const line = command!.replace('http://127.0.0.1:7421', urls[i]!);
    const said = execFileSync('sh', ['-c', line], { encoding: 'utf8', stdio: 'pipe' });
    expect(anyTime(said)).toBe(anyTime(printed!));
  }

  const pay = (url: string) =>
    fetch(`${url}/v1/Ledger/CreateTransfers`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        transfers: [{ ...PAYMENT, creditAccountId: '2', id: '9', amount: '1' }],
      }),
    });
  const held = ['hz2-2', 'sh1-3'].map((name) => serversIn(join(data, name))[0]!.pid);
  for (const pid of held) process.kill(pid, 'SIGSTOP');
  const unknown = await pay(urls[0]!).finally(() => {
    for (const pid of held) process.kill(pid, 'SIGCONT');
  });
  expect([unknown.status, unknown.headers.get('retry-after')]).toEqual([503, '1']);
  await vi.waitFor(async () => {
    expect(await (await pay(urls[1]!)).json()).toMatchObject({ results: [{ ok: true }] });
  }, 60_000);
  const client = connect(onTestFinished, [`127.0.0.1:${first}`]);
  expect(await client.lookupAccounts([2n])).toMatchObject([{ creditsPosted: 1_251n }]);
  up.signalGroup('SIGINT');
  expect((await up.ended).code).toBe(0);
});
