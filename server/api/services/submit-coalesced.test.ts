import { once } from 'node:events';
import { constants } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TransferFlag } from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { until, useTurnClock } from '../../../proto/testing/clock.ts';
import { EvenkeelError } from '../../core/error.ts';
import { AdmissionQueue } from '../../core/gateway/admission-queues.ts';
import { slotOwners } from '../../core/topology.ts';
import { refusal } from '../access/refusals.ts';
import { STREAM_COALESCED_MAX, STREAM_WAITING_MAX } from './limits.ts';
import { account, Harness, transfer } from './testing/harness.ts';
import { framed, type RawCall, RawClient } from './testing/raw-client.ts';

const OWNERS = slotOwners(2);
const inUnit = (unit: number) =>
  Array.from({ length: 12 }, (_, i) => i + 1).filter(
    (id) => OWNERS[slotOf(Uint32Array.of(id, 0, 0, 0), 0)] === unit,
  );
const [a, b] = inUnit(1) as [number, number];
const [far] = inUnit(2) as [number];
const FROM_FAR = { debitAccountId: [far] };
const ANY_ORDER = { anyOrder: true };

beforeEach(() => useTurnClock(0));

let server: Harness;
beforeEach(async () => {
  server = await new Harness().start();
  await server.call('Ledger/CreateAccounts', { accounts: [a, b, far].map(account) });
  server.timedWrites = 0;
});
afterEach(() => server.stop());

function message(id: number, fields = {}, options = {}): Buffer {
  const one = { ...transfer(id), debitAccountId: [a], creditAccountId: [b], ...fields };
  return framed(server.encode('CreateTransfersRequest', { transfers: [one], ...options }));
}

/** The server gets these messages in one read. */
function submit(messages: readonly Buffer[], headers = {}): RawCall {
  const call = new RawClient(server.address).call('SubmitTransfers', headers);
  call.stream.write(Buffer.concat(messages));
  return call;
}

function finish(call: RawCall): Promise<number | null> {
  call.stream.end();
  return call.end;
}

const numbersOf = ({ answers }: RawCall) =>
  answers.map((bytes) => server.decode('CreateTransfersResponse', bytes).message ?? 0);

it('books the messages of one read together where they have the same debit unit', async () => {
  const call = submit(
    [1, 2, 3, 4, 5].map((id) =>
      message(id, id % 2 === 0 ? FROM_FAR : { creditAccountId: [id === 3 ? far : b] }),
    ),
  );
  expect(await finish(call)).toBe(status.OK);
  expect(server.gateway.transferRequests.map(String)).toEqual(['1,3,5', '2,4']);
  expect([call.answers.length, server.timedWrites]).toEqual([5, 5]);
});

it('coalesces messages that come in a frame each', async () => {
  const stream = server.submit();
  for (let id = 1; id <= 200; id += 1) stream.send(server.transfers(id));
  await stream.finish();
  expect(server.gateway.transferRequests.flat()).toHaveLength(200);
  expect(server.gateway.transferRequests.length).toBeLessThan(200);
});

it.each([
  ['is linked', { flags: TransferFlag.linked }, {}],
  ['is imported', { flags: TransferFlag.imported }, {}],
  ['names no debit account', { flags: TransferFlag.voidPendingTransfer, debitAccountId: [] }, {}],
])(
  'keeps a message that %s apart from its neighbours, and in order',
  async (_, fields, options) => {
    const call = submit([
      message(1),
      message(2),
      message(3, fields, options),
      message(4),
      message(5),
    ]);
    await until(() => call.answers.length === 5);
    expect(server.gateway.transferRequests.map(String)).toEqual(['1,2', '3', '4,5']);
  },
);

it.each([
  ['asks for balances', {}, { balances: true }],
  ['begins at its credit side', { flags: TransferFlag.balancingCredit }, {}],
])('coalesces by both units what %s', async (_, fields, options) => {
  const special = (id: number, to: number) =>
    message(id, { ...fields, creditAccountId: [to] }, options);
  await finish(submit([message(1), special(2, b), special(3, far), special(4, b), message(5)]));
  expect(server.gateway.transferRequests.map(String)).toEqual(['1,5', '2,4', '3']);
});

it('coalesces by both units while the gateway asks for that', async () => {
  server.gateway.coalescesByDebitUnit = false;
  await finish(submit([message(1), message(2, { creditAccountId: [far] }), message(3)]));
  expect(server.gateway.transferRequests.map(String)).toEqual(['1,3', '2']);
});

it('holds up no message for a unit that it does not need, or for a transfer that waits', async () => {
  server.gateway.holding = true;
  server.gateway.slowIds.add(2).add(3);
  const call = submit([1, 2, 3, 4].map((id) => message(id, id === 1 ? FROM_FAR : {}, ANY_ORDER)));
  await until(() => server.gateway.held.length === 2);
  server.gateway.release(1);
  expect(server.gateway.transferRequests.map(String)).toEqual(['1', '2,3,4', '2', '3']);
  server.gateway.release(3);
  await until(() => call.answers.length === 2);
  expect(numbersOf(call)).toEqual([3, 2]);
});

describe.each([
  ['messages', (ids: number[]) => ids.map((id) => message(id, {}, ANY_ORDER))],
  [
    "a client's bundle",
    (ids: number[]) => {
      const transfers = ids.map((id) => ({
        ...transfer(id),
        debitAccountId: [a],
        creditAccountId: [b],
      }));
      return [message(0, {}, { transfers, bundle: true })];
    },
  ],
])('transfers that came as %s', (_, messagesOf) => {
  /** The fake gateway's timestamps count up, so they tell whose result an answer has. */
  const answeredOf = ({ answers }: RawCall) =>
    answers.flatMap((bytes) => {
      const {
        message = 0,
        messages,
        results,
      } = server.decode('CreateTransfersResponse', bytes) as {
        message?: number;
        messages?: number[];
        results: { timestamp: number }[];
      };
      return results.map(({ timestamp }, i) => `${messages?.[i] ?? message}@${timestamp}`);
    });
  const begin = async () => {
    server.gateway.holding = true;
    server.gateway.slowIds.add(4);
    const call = submit(messagesOf([1, 2, 3, 4, 5]));
    await until(() => server.gateway.held.length === 1);
    server.gateway.endEarly(0, 2, 3);
    server.gateway.release(1);
    await until(() => answeredOf(call).length === 3);
    expect(server.gateway.transferRequests.map(String)).toEqual(['1,2,3,4,5', '4']);
    return call;
  };

  it('are answered as they end, each once', async () => {
    const call = await begin();
    server.gateway.release(0);
    expect(await finish(call)).toBe(status.OK);
    expect(answeredOf(call)).toEqual(['0@1004', '2@1006', '3@1008', '1@1005', '4@1007']);
  });

  it('get no error once they have their answer', async () => {
    const call = await begin();
    server.gateway.fail(0, new EvenkeelError('unavailable', 'no quorum'));
    expect([await finish(call), call.details]).toEqual([
      status.UNAVAILABLE,
      'message 1: no quorum',
    ]);
  });

  it('are cancelled when the client leaves before the last', async () => {
    (await begin()).stream.close(constants.NGHTTP2_CANCEL);
    await until(() => server.gateway.cancelled === 1);
  });
});

it.each([
  [{}, []],
  [{ 'evenkeel-drain': '1' }, [0]],
])('with the headers %o answers %o before a mistake ends the stream', async (headers, answered) => {
  server.gateway.holding = true;
  server.gateway.refusals.set(2, new EvenkeelError('unknown_ledger', 'no such ledger'));
  const call = submit([message(1, FROM_FAR, ANY_ORDER), message(2, {}, ANY_ORDER)], headers);
  await until(() => server.gateway.transferRequests.length === 2);
  server.gateway.release(0);
  expect([await finish(call), numbersOf(call)]).toEqual([status.INVALID_ARGUMENT, answered]);
});

it('finishes a transfer that had begun and waits, though an earlier message is refused', async () => {
  server.gateway.holding = true;
  server.gateway.refusals.set(1, refusal('permission_denied', 'outside'));
  server.gateway.slowIds.add(2);
  const call = submit([1, 2, 3].map((id) => message(id, id === 1 ? FROM_FAR : {}, ANY_ORDER)));
  await until(() => server.gateway.held.length === 2);
  server.gateway.holding = false;
  server.gateway.release(0, 1);
  expect([await finish(call), call.nothingDone]).toEqual([
    status.PERMISSION_DENIED,
    'permission_denied',
  ]);
  expect(numbersOf(call)).toEqual([2, 1]);
});

it('coalesces messages with notes only as far as a log entry holds them', async () => {
  const note = { metadata: { key: 'v'.repeat(1_000) } };
  const call = submit(Array.from({ length: 900 }, (_, i) => message(1 + (i % 200), { note })));
  expect(await finish(call)).toBe(status.OK);
  const sizes = server.gateway.transferRequests.map(({ length }) => length);
  expect([call.answers.length, Math.max(...sizes) * 1_236 <= 1 << 20]).toEqual([900, true]);
});

it('does not claim that nothing was done of a transfer that it has sent twice', async () => {
  server.gateway.holding = true;
  server.gateway.slowIds.add(2);
  const call = submit([message(1), message(2)]);
  await until(() => server.gateway.held.length === 1);
  server.gateway.release(0);
  server.gateway.fail(1, new EvenkeelError('disk_full', 'full', { nothingDone: true }));
  expect([await finish(call), call.nothingDone]).toEqual([status.RESOURCE_EXHAUSTED, '']);
});

it('names the first message of a request that fails, after the answers before it', async () => {
  server.gateway.holding = true;
  const call = submit([message(1), message(2, FROM_FAR), message(3), message(4, FROM_FAR)]);
  await until(() => server.gateway.held.length === 2);
  server.gateway.fail(1, new EvenkeelError('unavailable', 'no quorum'));
  server.gateway.release(0);
  expect([await finish(call), call.details]).toEqual([status.UNAVAILABLE, 'message 1: no quorum']);
  expect(call.answers).toHaveLength(1);
});

it('answers the messages of a coalesced request while the server shuts down', async () => {
  server.gateway.holding = true;
  const call = submit([message(1), message(2)]);
  await until(() => server.gateway.held.length === 1);
  const drained = server.drain();
  await once(call.stream.session!, 'goaway');
  server.gateway.release(0);
  expect([await finish(call), call.answers.length]).toEqual([status.OK, 2]);
  await drained;
});

it('cancels a coalesced request once when the client leaves', async () => {
  server.gateway.holding = true;
  const call = submit([message(1), message(2)]);
  await until(() => server.gateway.held.length === 1);
  call.stream.close(constants.NGHTTP2_CANCEL);
  await until(() => server.gateway.cancelled > 0);
  expect(server.gateway.cancelled).toBe(1);
});

it('cancels a coalesced request at the deadline', async () => {
  server.gateway.holding = true;
  const call = submit([message(1), message(2)], { 'grpc-timeout': '20m' });
  await until(() => server.gateway.held.length === 1);
  useTurnClock();
  await until(() => server.gateway.cancelled === 1 && call.code === status.DEADLINE_EXCEEDED);
});

it('counts each message that waits for admission, and reads no further', async () => {
  const entering = vi
    .spyOn(AdmissionQueue.prototype, 'enter')
    .mockReturnValue({ leave: () => {}, shrink: () => {} });
  onTestFinished(() => entering.mockRestore());
  const one = message(1);
  const call = submit(Array.from({ length: 2 * STREAM_COALESCED_MAX }, () => one));
  await until(() => entering.mock.calls.length > 0);
  // The server has had every frame by the time it answers a later ping.
  await new Promise((resolve) => call.stream.write(one, resolve));
  await new Promise((resolve) => call.stream.session!.ping(resolve));
  const read = entering.mock.calls.reduce((sum, [, bytes]) => sum + bytes / (one.length - 5), 0);
  expect(read).toBeGreaterThanOrEqual(STREAM_WAITING_MAX);
  expect(read).toBeLessThanOrEqual(STREAM_WAITING_MAX + STREAM_COALESCED_MAX);
});
