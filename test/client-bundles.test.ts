import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { RpcCall } from '../client/connection/call.ts';
import { FrameReader } from '../client/connection/frames.ts';
import {
  type ClientError,
  EvenkeelClient,
  id,
  type NewTransfer,
  TransferFlag,
} from '../client/index.ts';
import { RESULT_WORDS } from '../ledger/layout.ts';
import { slotOf } from '../ledger/slot.ts';
import { Ledger } from '../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster, u128 } from '../server/api/access/testing/cluster.ts';
import { UnitGateway } from '../server/core/gateway/gateway.ts';
import { slotOwners } from '../server/core/topology.ts';

const OWNERS = slotOwners(2);
const IDS = Array.from({ length: 12 }, (_, i) => i + 1);
const inUnit = (unit: number) =>
  IDS.filter((one) => OWNERS[slotOf(Uint32Array.of(one, 0, 0, 0), 0)] === unit);
const [a, b] = inUnit(1) as [number, number];
const [far, otherFar] = inUnit(2) as [number, number];
/** The caller may not book on this account. */
const closedOff = inUnit(1)[2]!;

const payment = (from: number, to: number, rest: Partial<NewTransfer> = {}): NewTransfer => ({
  ...{ id: id(), debitAccountId: BigInt(from), creditAccountId: BigInt(to) },
  ...{ amount: 1n, ledger: 978, code: 1, ...rest },
});
let cluster: GuardedCluster;

/** The stream's first answer tells the client that it may send bundles. */
async function bundling(bundles = true): Promise<EvenkeelClient> {
  const client = new EvenkeelClient({ addresses: cluster.addresses, bundles });
  onTestFinished(() => client.close());
  await client.transfer(payment(a, b));
  return client;
}

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  await cluster.grant('local', 'reader');
  await cluster.grant('local', 'writer');
  const accounts = IDS.map((one) => ({
    id: u128(one),
    ledger: 978,
    code: one === closedOff ? 2 : 1,
  }));
  await (await cluster.as('local')).call(Ledger.method.createAccounts, { accounts });
  await cluster.grant('local', 'writer', { codes: [{ first: 1, last: 1 }] });
});
afterAll(() => cluster.remove());

it('answers the transfers of a coalesced request together only if they need the same units', async () => {
  const stream = (await cluster.as('local')).open(Ledger.method.submitTransfers);
  const sides = [
    [a, far],
    [a, b],
    [far, otherFar],
    [b, far],
    [b, a],
    [a, b],
  ];
  const transfers = sides.map(([from, to], i) => ({
    ...{ id: u128(i + 1), debitAccountId: u128(from!), creditAccountId: u128(to!) },
    ...{ ledger: 978, code: 1 },
  }));
  stream.send({ transfers: transfers.slice(0, 5), bundle: true });
  stream.send({ transfers: transfers.slice(5), anyOrder: true });
  stream.call.end();
  await stream.ended;
  const answered = stream.answers.map(({ message, messages }) => messages.join() || `${message}`);
  expect(answered.toSorted()).toEqual(['0,3', '1,4', '2', '5']);
});

it('answers a coalesced request without a transfer that has to wait, and that one later', async () => {
  const gateway = vi.spyOn(UnitGateway.prototype, 'createTransfers');
  onTestFinished(() => gateway.mockRestore());
  gateway.mockImplementationOnce(function (
    this: UnitGateway,
    records,
    count,
    balances,
    done,
    bundle,
  ) {
    expect(bundle).toBeDefined();
    return this.createTransfers(records, count, balances, (error, words) =>
      done(error, words.fill(0, RESULT_WORDS, 2 * RESULT_WORDS)),
    );
  });
  const stream = (await cluster.as('local')).open(Ledger.method.submitTransfers);
  const sides = { debitAccountId: u128(a), creditAccountId: u128(b), ledger: 978, code: 1 };
  stream.send({
    transfers: [11, 12, 13].map((one) => ({ id: u128(one), ...sides })),
    bundle: true,
  });
  stream.call.end();
  await stream.ended;
  const answered = stream.answers.map(({ message, messages }) => messages.join() || `${message}`);
  expect(answered).toEqual(['0,2', '1']);
});

it.each([
  [true, 1],
  [false, 50],
])(
  'with coalescing %s sends 50 transfers of one event-loop iteration in %i messages',
  async (bundles, expected) => {
    const client = await bundling(bundles);
    const writing = vi.spyOn(RpcCall.prototype, 'write');
    onTestFinished(() => writing.mockRestore());
    await Promise.all(Array.from({ length: 50 }, () => client.transfer(payment(a, b))));
    let messages = 0;
    const reader = new FrameReader();
    for (const [framed] of writing.mock.calls) reader.push(framed, () => (messages += 1));
    expect(messages).toBe(expected);
  },
);

it('gives each caller the result of its own transfer', async () => {
  const client = await bundling();
  const pairs = [
    [a, b],
    [b, far],
    [otherFar, far],
  ] as const;
  const transfers = Array.from({ length: 900 }, (_, i) =>
    payment(pairs[i % 3]![0], pairs[i % 3]![1]),
  );
  const wantsBalances = (i: number) => i % 100 > 90;
  const results = await Promise.all(
    transfers.map((one, i) => client.transfer(one, { balances: wantsBalances(i) })),
  );
  const stored = await client.lookupTransfers(transfers.map((one) => one.id));
  expect(
    results.map(({ timestamp, debitAccount }) => [timestamp, debitAccount !== undefined]),
  ).toEqual(stored.map(({ timestamp }, i) => [timestamp, wantsBalances(i)]));
});

it.each<[string, Partial<NewTransfer>]>([
  ['linked_event_chain_open', { flags: TransferFlag.linked }],
  ['imported_event_timestamp_out_of_range', { flags: TransferFlag.imported }],
  ['invalid_argument', { ledger: 5 }],
  ['permission_denied', { creditAccountId: BigInt(closedOff) }],
])('lets one caller fail alone with %s', async (expected, odd) => {
  const client = await bundling();
  const ends = [{}, {}, odd, {}, odd, {}].map((rest) =>
    client.transfer(payment(a, b, rest)).then(
      ({ ok, status }) => ok || status,
      (error: ClientError) => error.code,
    ),
  );
  expect(await Promise.all(ends)).toEqual([true, true, expected, true, expected, true]);
});
