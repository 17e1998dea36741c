import { readFileSync } from 'node:fs';
import { connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ClientTls } from '../../client/connection/tls.ts';
import type { TlsOptions } from '../../client/index.ts';
import { accountId, chain, type EvenkeelClient, id, isChainDone } from '../../client/index.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { RELEASE } from '../../server/core/release.ts';
import { startCluster } from './support/cluster.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { textRequests } from './support/texts.ts';
import { bytesField, type Outcome, statusesOf, u128, varintField, Wire } from './support/wire.ts';

const BUDGET_MS = 30_000;
const LEDGER = 978;
const OTHER_LEDGER = 840;
const NO_LEDGER = 999;
/** To a text that means nothing. */
const ANSWERS: readonly number[] = [
  status.OK,
  status.CANCELLED,
  status.INVALID_ARGUMENT,
  status.NOT_FOUND,
  status.PERMISSION_DENIED,
  status.FAILED_PRECONDITION,
];
const defer = forFile();
const [alice, bob] = [accountId(), accountId()];
let cluster: LocalCluster;
let client: EvenkeelClient;

beforeAll(async () => {
  cluster = await startCluster(defer, tempFolder(defer));
  client = clientsOf(cluster)[0]!;
  const accounts = [alice, bob].map((account) => ({ id: account, ledger: LEDGER, code: 1 }));
  await client.createAccounts(accounts);
}, 60_000);

// However bad the request, no server minds.
afterEach(() => {
  expect(cluster.servers.map(({ state }) => state)).toEqual(['ready', 'ready', 'ready']);
});

/** Round robin over the servers, because each accepts any request. */
let turn = 0;
function wire(): Wire {
  turn += 1;
  return new Wire(onTestFinished, cluster.servers[turn % 3]!.address);
}

/** A transfer of 1 as bytes, with what is put in place of its fields. */
function transfer(
  transferId: bigint,
  changes: { id?: Buffer; amount?: Buffer; ledger?: number } = {},
): Buffer {
  return Buffer.concat([
    bytesField(1, changes.id ?? u128(transferId)),
    bytesField(2, u128(alice)),
    bytesField(3, u128(bob)),
    bytesField(4, changes.amount ?? u128(1n)),
    varintField(10, changes.ledger ?? LEDGER),
    varintField(11, 1),
  ]);
}

/**
 * Sends the same ids until the outcome is known, as clients must: a busy machine changes leaders.
 */
async function untilTold(bytes: Buffer): Promise<Outcome> {
  for (;;) {
    const outcome = await wire().unary('CreateTransfers', bytes);
    if (outcome.code !== status.UNAVAILABLE) return outcome;
  }
}

/**
 * A server asks again on its own after a change of leader, and is told then that the transfer
 * exists.
 */
function outcomesOf(response: Buffer): string[] {
  return statusesOf(response).map((status) =>
    status === 'TRANSFER_STATUS_EXISTS' ? 'TRANSFER_STATUS_CREATED' : status,
  );
}

const request = (...events: Buffer[]) => Buffer.concat(events.map((event) => bytesField(1, event)));

/** None of these ids is booked, and neither account has moved. */
async function expectNotBooked(ids: readonly bigint[], posted: bigint): Promise<void> {
  expect(await client.lookupTransfers(ids.slice(0, 8_190))).toEqual([]);
  expect(await postedOf()).toBe(posted);
}

async function postedOf(): Promise<bigint> {
  const [a, b] = await client.lookupAccounts([alice, bob]);
  expect(a!.debitsPosted).toBe(b!.creditsPosted);
  return b!.creditsPosted;
}

describe('a request that is refused whole', () => {
  const good = id();
  const bad = id();
  const event = transfer(bad);
  test.each<[string, Buffer, string]>([
    [
      'an unknown field',
      request(transfer(good), Buffer.concat([event, varintField(99, 1)])),
      'transfers[1]: unknown field 99',
    ],
    [
      'an unknown field outside',
      Buffer.concat([request(transfer(good)), varintField(5, 1)]),
      'unknown field 5',
    ],
    [
      'an id of 17 bytes',
      request(transfer(good), transfer(bad, { id: Buffer.alloc(17, 1) })),
      'transfers[1].id: 17 bytes, at most 16',
    ],
    [
      'an amount of 17 bytes',
      request(transfer(good), transfer(bad, { amount: Buffer.alloc(17) })),
      'transfers[1].amount: 17 bytes, at most 16',
    ],
    [
      'a field of another type',
      request(transfer(good), Buffer.concat([event, bytesField(10, Buffer.alloc(4))])),
      'transfers[1].ledger: wire type 2, expected 0',
    ],
    [
      'a post that forgets its amount',
      request(
        transfer(good),
        Buffer.concat([bytesField(1, u128(bad)), bytesField(5, u128(good)), varintField(12, 4)]),
      ),
      'transfers[1].amount: not given; a post must say how much',
    ],
    [
      'a code of 17 bits',
      request(transfer(good), Buffer.concat([event, varintField(11, 65_536)])),
      'transfers[1].code: 65536, at most 65535',
    ],
    [
      'a ledger that there is not',
      request(transfer(good), transfer(bad, { ledger: NO_LEDGER })),
      'unknown_ledger: transfers[1].ledger: there is no ledger 999; known are 156 (CNY)',
    ],
    ['no event', Buffer.alloc(0), 'transfers: none, at least 1'],
    ['a length beyond its end', request(transfer(good), event).subarray(0, -1), 'truncated'],
    ['an end inside a number', request(transfer(good), Buffer.from([0x50, 0xff])), 'truncated'],
  ])(
    'for %s',
    async (_what, bytes, reason) => {
      const posted = await postedOf();
      for (const { code, details, responses } of [
        await wire().unary('CreateTransfers', bytes),
        await wire().submit([bytes]),
      ]) {
        expect(code).toBe(status.INVALID_ARGUMENT);
        expect(details).toContain(reason);
        expect(responses).toEqual([]);
      }
      await expectNotBooked([good, bad], posted);
    },
    BUDGET_MS,
  );

  test(
    'for 8,191 events, while 8,190 are taken',
    async () => {
      const ids = Array.from({ length: 8_191 }, () => id());
      const events = ids.map((transferId) => transfer(transferId));
      const posted = await postedOf();
      const refused = await wire().unary('CreateTransfers', request(...events));
      expect(refused.code).toBe(status.INVALID_ARGUMENT);
      expect(refused.details).toBe('transfers: 8191, at most 8190');
      await expectNotBooked(ids, posted);

      const taken = await untilTold(request(...events.slice(1)));
      expect(taken.code).toBe(status.OK);
      expect(new Set(outcomesOf(taken.responses[0]!))).toEqual(
        new Set(['TRANSFER_STATUS_CREATED']),
      );
      expect(await postedOf()).toBe(posted + 8_190n);
    },
    BUDGET_MS,
  );

  test(
    'for more bytes than a message may have',
    async () => {
      const posted = await postedOf();
      const long = Buffer.alloc(1_310_720 - request(transfer(good)).length);
      const bytes = Buffer.concat([request(transfer(good)), bytesField(1, long)]);
      expect(bytes.length).toBeGreaterThan(1_310_720);
      const { code } = await wire().unary('CreateTransfers', bytes);
      expect(code).toBe(status.RESOURCE_EXHAUSTED);
      await expectNotBooked([good], posted);
    },
    BUDGET_MS,
  );

  test(
    'for ids of 17 bytes and too many ids in look-ups',
    async () => {
      for (const method of ['LookupAccounts', 'LookupTransfers']) {
        const long = await wire().unary(method, bytesField(1, Buffer.alloc(17)));
        expect(long).toMatchObject({ code: 3, details: 'ids: 17 bytes, at most 16' });
        const many = Buffer.concat(Array<Buffer>(8_191).fill(bytesField(1, u128(1n))));
        const refused = await wire().unary(method, many);
        expect(refused).toMatchObject({ code: 3, details: 'ids: 8191, at most 8190' });
        const none = await wire().unary(method, Buffer.alloc(0));
        expect(none).toMatchObject({ code: 3, details: 'ids: none, at least 1' });
      }
    },
    BUDGET_MS,
  );

  test(
    'for accounts of a ledger that does not exist, or with a field that is not theirs',
    async () => {
      const [first, second] = [accountId(), accountId()];
      const account = (of: bigint, ledger: number) =>
        Buffer.concat([bytesField(1, u128(of)), varintField(9, ledger), varintField(10, 1)]);
      const other = await wire().unary(
        'CreateAccounts',
        request(account(first, LEDGER), account(second, NO_LEDGER)),
      );
      expect(other.code).toBe(status.INVALID_ARGUMENT);
      expect(other.details).toContain('accounts[1].ledger: there is no ledger 999');
      const strange = Buffer.concat([account(second, LEDGER), varintField(99, 1)]);
      const unknown = await wire().unary(
        'CreateAccounts',
        request(account(first, LEDGER), strange),
      );
      expect(unknown.code).toBe(status.INVALID_ARGUMENT);
      expect(unknown.details).toContain('accounts[1]: unknown field 99: this server is older');
      expect(await client.lookupAccounts([first, second])).toEqual([]);
    },
    BUDGET_MS,
  );

  test(
    'when its frame ends before the message does',
    async () => {
      const posted = await postedOf();
      const bytes = request(transfer(good));
      const frame = Buffer.concat([Buffer.alloc(5), bytes]);
      frame.writeUInt32BE(bytes.length + 10, 1);
      const { address } = cluster.servers[0]!;
      const unary = await sendRaw(address, 'Ledger/CreateTransfers', frame);
      expect(unary.code).not.toBe('0');
      // grpc-js takes the end of the stream for its orderly end: what matters is that nothing is
      // answered.
      for (const { answer } of [unary, await sendRaw(address, 'Ledger/SubmitTransfers', frame)]) {
        expect(answer).toEqual(Buffer.alloc(0));
      }
      await expectNotBooked([good], posted);
    },
    BUDGET_MS,
  );
});

/**
 * Sends these bytes as the whole body of a call; comes back with what came, and the gRPC status.
 */
function sendRaw(
  address: string,
  method: string,
  body: Buffer,
  tls?: TlsOptions,
): Promise<{ code: string; message: string; answer: Buffer }> {
  return new Promise((resolve) => {
    const session =
      tls === undefined
        ? connectHttp2(`http://${address}`)
        : connectHttp2(`https://${address}`, new ClientTls(tls).optionsFor('localhost'));
    onTestFinished(() => session.destroy());
    const stream = session.request({
      ':method': 'POST',
      ':path': `/evenkeel.v1.${method}`,
      te: 'trailers',
      'content-type': 'application/grpc+proto',
    });
    let code = 'none';
    let message = '';
    const chunks: Buffer[] = [];
    const keep = (headers: IncomingHttpHeaders) => {
      if (headers['grpc-status'] === undefined) return;
      code = String(headers['grpc-status']);
      message = decodeURIComponent(String(headers['grpc-message'] ?? ''));
    };
    stream.on('response', keep);
    stream.on('trailers', keep);
    stream.on('error', () => {}); // told by the missing status
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('close', () => resolve({ code, message, answer: Buffer.concat(chunks) }));
    stream.end(body);
  });
}

describe('a stream of transfers', () => {
  test(
    'with a malformed message in the middle answers those before it, and books none after it',
    async () => {
      const posted = await postedOf();
      const ids = Array.from({ length: 10 }, () => id());
      const messages = ids.map((transferId) => request(transfer(transferId)));
      messages[5] = request(transfer(id()), transfer(ids[5]!, { amount: Buffer.alloc(17) }));
      const { code, details, responses } = await wire().submit(messages);
      expect(responses.map(outcomesOf)).toEqual(Array(5).fill(['TRANSFER_STATUS_CREATED']));
      expect(code).toBe(status.INVALID_ARGUMENT);
      expect(details).toBe('message 5: transfers[1].amount: 17 bytes, at most 16');
      const found = await client.lookupTransfers(ids);
      expect(found.map((row) => row.id)).toEqual(ids.slice(0, 5));
      expect(await postedOf()).toBe(posted + 5n);
    },
    BUDGET_MS,
  );
});

test(
  'whatever text is in whatever field of whatever call, it is refused or answered, in a short line of valid text',
  async () => {
    const caller = wire();
    const paths = new Set<string>();
    for (const { path, field, requests } of textRequests()) {
      const calls = Object.entries(requests).map(async ([what, bytes]) => {
        const { code, details } = await caller.call(path, [bytes], 1);
        const line = `${path} ${field}, ${what}: ${code} ${details}`;
        expect([line, ANSWERS.includes(code)]).toEqual([line, true]);
        expect([line, line.isWellFormed()]).toEqual([line, true]);
        expect(line).not.toMatch(/[\p{Cc}\u2028\u2029]/u);
        expect(details.length).toBeLessThanOrEqual(800);
      });
      await Promise.all(calls);
      paths.add(path);
    }
    expect(paths.size).toBeGreaterThan(8);
    expect(await client.lookupAccounts([alice])).toHaveLength(1);
  },
  2 * BUDGET_MS,
);

describe('an event that is refused by itself', () => {
  test.each([512, 0x8000])(
    'for flag %i, which nobody has named',
    async (flags) => {
      const posted = await postedOf();
      const [flagged, plain] = [id(), id()];
      const bytes = request(
        Buffer.concat([transfer(flagged), varintField(12, flags)]),
        transfer(plain),
      );
      const { code, responses } = await untilTold(bytes);
      expect(code).toBe(status.OK);
      expect(outcomesOf(responses[0]!)).toEqual([
        'TRANSFER_STATUS_RESERVED_FLAG',
        'TRANSFER_STATUS_CREATED',
      ]);
      expect((await client.lookupTransfers([flagged, plain])).map((row) => row.id)).toEqual([
        plain,
      ]);
      expect(await postedOf()).toBe(posted + 1n);
    },
    BUDGET_MS,
  );

  test(
    'for a ledger that is not that of its accounts',
    async () => {
      const posted = await postedOf();
      const bad = id();
      const result = await client.transfer({
        id: bad,
        debitAccountId: alice,
        creditAccountId: bob,
        amount: 1n,
        ledger: OTHER_LEDGER,
        code: 1,
      });
      expect(result).toMatchObject({
        ok: false,
        status: 'transfer_must_have_the_same_ledger_as_accounts',
      });
      await expectNotBooked([bad], posted);
    },
    BUDGET_MS,
  );
});

test(
  'a chain of new accounts, anywhere, of which one has another code already creates none',
  async () => {
    const accounts = Array.from({ length: 8 }, () => ({
      id: accountId(),
      ledger: LEDGER,
      code: 1,
    }));
    await client.createAccounts(accounts.slice(-1));
    const refused = accounts.map((account, i) => (i < 7 ? account : { ...account, code: 2 }));
    const statuses = (await client.createAccounts(chain(refused))).map(({ status }) => status);
    expect(statuses).toEqual([
      ...Array(7).fill('linked_event_failed'),
      'exists_with_different_code',
    ]);
    const ids = accounts.map((account) => account.id);
    expect(await client.lookupAccounts(ids)).toHaveLength(1);
    expect(isChainDone(await client.createAccounts(chain(accounts.slice(0, -1))))).toBe(true);
    expect(await client.lookupAccounts(ids)).toHaveLength(8);
  },
  BUDGET_MS,
);

describe('a hello to a server, by a caller that only speaks HTTP/2,', () => {
  test(
    'in another protocol version is refused with all numbers, to the caller and in the log',
    async () => {
      const { clusterId, protocolVersion, servers } = await client.topology();
      const server = cluster.server(1);
      const { peerAddress } = servers.find(({ id: each }) => each === 1)!;
      // hello 1: cluster_id 1, server_id 2, zone 3, protocol_version 4, epoch 5, lane 6,
      // protocol_version_max 10
      const say = (from: number, version: number) => {
        const hello = Buffer.concat([
          bytesField(1, Buffer.from(clusterId)),
          varintField(2, from),
          bytesField(3, Buffer.from('hz2')),
          varintField(4, version),
          varintField(5, 1),
          varintField(6, 1),
          varintField(10, version),
        ]);
        const body = bytesField(1, hello);
        const prefix = Buffer.alloc(5);
        prefix.writeUInt32BE(body.length, 1);
        const { caFile, certFile, keyFile } = cluster.server(2).plan.config.tls!;
        const tls = { caFile, certFile, keyFile };
        return sendRaw(peerAddress, 'Peers/Lane', Buffer.concat([prefix, body]), tls);
      };
      const refused = await say(2, protocolVersion + 1);
      const { min, max } = RELEASE.protocol;
      const speaks = min === max ? min : `${min} to ${max}`;
      const why = `other protocol version: this server speaks ${speaks}, the caller ${max + 1}`;
      expect(refused).toMatchObject({ code: '9', message: expect.stringContaining(why) });
      const log = readFileSync(join(server.folder, 'server.log'), 'utf8');
      const line = log.split('\n').find((each) => each.includes(why));
      expect(line).toContain('hello refused');
      const stranger = await say(9, protocolVersion);
      expect(stranger).toMatchObject({
        code: '9',
        message: expect.stringContaining('unknown server: 9'),
      });
    },
    BUDGET_MS,
  );
});
