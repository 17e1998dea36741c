import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { CallEvents } from './connection/call.ts';
import { ServerPicker } from './server-picker.ts';
import type { ServerPool } from './server-pool.ts';
import { TransferSubmitter } from './submitter.ts';
import { encode } from './testing/schema.ts';

const TRANSFER = {
  id: 1n,
  debitAccountId: 1n,
  creditAccountId: 2n,
  amount: 1n,
  ledger: 1,
  code: 1,
};
/**
 * Two rounds of this number of responses set the client's average latency, and widen its window.
 */
const ANSWERED = 1_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns a submitter that has just sent `unanswered` transfers to a server with this latency. */
async function busy(unanswered: number, answerMs: number) {
  let events!: CallEvents;
  let sent = 0;
  const nothing = () => {};
  const connection = {
    address: '',
    opened: true,
    open: () => Promise.resolve(),
    onGoAway: nothing,
    offGoAway: nothing,
    call(_: string, given: CallEvents) {
      events = given;
      return { headers: {}, write: nothing, cancel: nothing };
    },
  };
  const servers = {
    picker: new ServerPicker([''], () => Promise.resolve(true)),
    connection: () => connection,
    succeeded: nothing,
    timeoutMs: (ms: number) => ms,
  } as unknown as ServerPool;
  const limits = { retryWindowMs: 60_000, stallTimeoutMs: 60_000, maxInFlight: 8_192 };
  const submitter = new TransferSubmitter({ servers, ...limits, bundles: true });
  const onSent = () => {
    sent += 1;
  };
  /** Submits transfers, lets the time pass, and returns how many were sent meanwhile. */
  const sentOf = async (count: number, ms = 0) => {
    sent = 0;
    for (let i = 0; i < count; i += 1) void submitter.submit(TRANSFER, false, { onSent });
    await vi.advanceTimersByTimeAsync(ms);
    return sent;
  };
  for (const first of [0, ANSWERED]) {
    await sentOf(ANSWERED, answerMs);
    const messages = Array.from({ length: ANSWERED }, (_, i) => first + i);
    const results = messages.map(() => ({ status: 'TRANSFER_STATUS_CREATED', timestamp: 1 }));
    events.onMessage(encode('CreateTransfersResponse', { results, messages }));
  }
  expect(await sentOf(unanswered)).toBe(unanswered);
  return { submitter, sentOf };
}

it('sends a transfer at once while fewer than 1,024 are unanswered', async () => {
  const { sentOf } = await busy(1_023, 40);
  expect(await sentOf(1)).toBe(1);
});

it.each([
  [40, 10],
  [400, 50],
])('lets further transfers linger, with answers in %d ms for %d ms', async (answerMs, gatherMs) => {
  const { sentOf } = await busy(1_024, answerMs);
  expect(await sentOf(1, gatherMs - 1)).toBe(0);
  expect(await sentOf(1, 1)).toBe(2);
});

it('sends lingering transfers once they are half as many as the unanswered ones', async () => {
  const { sentOf } = await busy(1_024, 40);
  expect(await sentOf(511)).toBe(0);
  expect(await sentOf(1)).toBe(512);
});

it('sends a lingering transfer, although its timeout is shorter than two response times', async () => {
  const { submitter } = await busy(1_024, 400);
  const onSent = vi.fn();
  const failures: unknown[] = [];
  // The submitter looks for expired transfers several times meanwhile.
  for (let i = 0; i < 30; i += 1) {
    submitter.submit(TRANSFER, false, { onSent, timeoutMs: 700 }).catch((e) => failures.push(e));
    await vi.advanceTimersByTimeAsync(10);
  }
  await vi.advanceTimersByTimeAsync(50);
  expect(failures).toEqual([]);
  expect(onSent).toHaveBeenCalledTimes(30);
});

it('leaves no timer behind when it is closed while transfers linger', async () => {
  const { submitter, sentOf } = await busy(1_024, 40);
  await sentOf(1);
  submitter.close();
  expect(vi.getTimerCount()).toBe(0);
});
