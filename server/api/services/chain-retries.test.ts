import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RECORD_WORDS, RESULT_WORDS, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { CHAIN_EXISTS } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { GatewayDone } from '../../core/gateway/api.ts';
import { CHAIN_LOOKUP_MS_MAX, withChainRetries } from './chain-retries.ts';

const { exists, linked_event_failed } = TransferStatus;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Sends a chain of two again, up to the moment at which its second member is looked up. */
function retry() {
  const records = new Uint32Array(2 * RECORD_WORDS).with(TransferWord.codeAndFlags, 1 << 16);
  const results = new Uint32Array(2 * RESULT_WORDS)
    .with(ResultWord.status, exists)
    .with(RESULT_WORDS + ResultWord.status, linked_event_failed);
  const cancel = vi.fn();
  const lookUp = vi.fn((_ids: Uint32Array, _count: number, _done: GatewayDone) => ({ cancel }));
  const statuses: number[] = [];
  const handle = withChainRetries(
    { lookupAccounts: lookUp, lookupTransfers: lookUp },
    'lookupTransfers',
    { records, count: 2 },
    (_, words) => statuses.push(words[RESULT_WORDS + ResultWord.status]!),
    (done) => {
      done(null, results);
      return { cancel: () => {} };
    },
  );
  return { handle, statuses, cancel, found: lookUp.mock.calls[0]![2] };
}

it('lets the first member speak for all when a unit does not answer', () => {
  const { statuses, cancel } = retry();
  vi.advanceTimersByTime(CHAIN_LOOKUP_MS_MAX - 1);
  expect(statuses).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(statuses).toEqual([CHAIN_EXISTS]);
  expect(cancel).toHaveBeenCalled();
});

it('answers once, and without an error, when the other members are archived', () => {
  const { statuses, found } = retry();
  found(new EvenkeelError('archived', 'archived'), new Uint32Array(0));
  vi.runAllTimers();
  expect(statuses).toEqual([CHAIN_EXISTS]);
});

it('ends the lookup when its caller leaves', () => {
  const { statuses, cancel, handle } = retry();
  handle.cancel();
  vi.runAllTimers();
  expect([statuses, cancel.mock.calls.length]).toEqual([[], 1]);
});
