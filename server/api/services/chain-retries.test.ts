import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RECORD_WORDS, RESULT_WORDS, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { CHAIN_EXISTS } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { GatewayDone } from '../../core/gateway/api.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { withChainRetries } from './chain-retries.ts';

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
  const statuses: unknown[] = [];
  const handle = withChainRetries(
    { lookupAccounts: lookUp, lookupTransfers: lookUp },
    'lookupTransfers',
    { records, count: 2 },
    (error, words) => statuses.push(error ?? words[RESULT_WORDS + ResultWord.status]!),
    (done) => {
      done(null, results);
      return { cancel: () => {} };
    },
  );
  return { handle, statuses, cancel, found: lookUp.mock.calls[0]![2] };
}

it('waits for a slow unit, and confirms no member that is missing', () => {
  const { statuses, found } = retry();
  vi.runAllTimers();
  expect(statuses).toEqual([]);
  found(null, new Uint32Array(0));
  expect(statuses).toEqual([linked_event_failed]);
});

it('leaves the outcome open when the lookup fails', () => {
  const { statuses, found } = retry();
  found(new EvenkeelError('overloaded', 'busy', { nothingDone: true }), new Uint32Array(0));
  expect(statuses).toMatchObject([{ code: 'unavailable', nothingDone: false }]);
});

it.each([
  [0, CHAIN_EXISTS],
  [1, linked_event_failed],
])('trusts only the member that is archived: position %i', (position, status) => {
  const { statuses, found } = retry();
  found(new ArchivedError(1n, [position]), new Uint32Array(0));
  expect(statuses).toEqual([status]);
});

it('ends the lookup when its caller leaves', () => {
  const { statuses, cancel, handle } = retry();
  handle.cancel();
  vi.runAllTimers();
  expect([statuses, cancel.mock.calls.length]).toEqual([[], 1]);
});
