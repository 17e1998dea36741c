import { describe, expect, it, vi } from 'vitest';
import { TransferFlag } from '../../../ledger/layout.ts';
import { CREATED, TransferStatus as S } from '../../../ledger/status.ts';
import {
  accountOf,
  idWords,
  type TransferFields,
  transferOf,
} from '../../../ledger/testing/records.ts';
import { accountIn } from '../../../ledger/testing/slots.ts';
import { AgreedTransferLookup } from './lookups.ts';
import { BareCluster } from './testing/bare-cluster.ts';

const { linked, pending, postPendingTransfer, voidPendingTransfer } = TransferFlag;
const LOCAL = { debit: accountIn(1, 1), credit: accountIn(1, 2) };
const CROSSING = { debit: accountIn(2, 1), credit: accountIn(3, 1) };
const POST = { id: 9n, pendingId: 7n, debit: 0n, credit: 0n, code: 0, flags: postPendingTransfer };
const AMBIGUOUS = S.debit_account_id_must_not_be_zero;

describe.each([
  [1, LOCAL, CROSSING],
  [2, CROSSING, LOCAL],
])('with one id for two transfers (order %i)', (seed, older, newer) => {
  function setUp(olderFlags: number = pending) {
    const cluster = new BareCluster(seed);
    cluster.createAccounts([LOCAL, CROSSING].flatMap(Object.values).map((id) => accountOf({ id })));
    const send = (...events: Partial<TransferFields>[]) =>
      cluster
        .createTransfers(events.map((one) => transferOf({ amount: 5n, ...one })))
        .map(({ status }) => status);
    expect(send({ id: 7n, ...older, flags: olderFlags })).toEqual([CREATED]);
    expect(send({ id: 7n, ...newer, flags: pending })).toEqual([CREATED]);
    return { cluster, send };
  }
  const other = { id: 20n, ...older };

  it('a post or void without accounts ends neither hold, and uses up no id', () => {
    const { send } = setUp();
    expect(send({ ...POST, flags: voidPendingTransfer }, { ...other, id: 21n })).toEqual([
      AMBIGUOUS,
      CREATED,
    ]);
    expect(send({ ...other, flags: linked }, POST)).toEqual([S.linked_event_failed, AMBIGUOUS]);
    expect(send(other, { ...POST, ...newer })).toEqual([CREATED, CREATED]);
    expect(send(POST)).toEqual([S.exists]);
    expect(send({ ...POST, id: 10n })).toEqual([AMBIGUOUS]);
    expect(send({ ...POST, id: 10n, ...older })).toEqual([CREATED]);
  });

  it.each([0, linked])(
    'one account is enough, or none if only one is a hold (flags %i)',
    (flags) => {
      for (const [olderFlags, named] of [
        [pending, { credit: newer.credit }],
        [pending, { debit: newer.debit }],
        [0, {}],
      ] as const) {
        const { send } = setUp(olderFlags);
        expect(send({ ...other, flags }, { ...POST, ...named })).toEqual([CREATED, CREATED]);
        expect(send({ ...POST, id: 10n, ...newer })).toEqual([S.pending_transfer_already_posted]);
      }
    },
  );

  it('a look-up counts it, but not the two sides of one transfer', () => {
    const { cluster, send } = setUp();
    send({ id: 8n, ...CROSSING });
    for (const [id, count] of [
      [8n, 0],
      [7n, 1],
    ] as const) {
      const [countReusedId, done] = [vi.fn(), vi.fn()];
      new AgreedTransferLookup({ ...cluster.context, countReusedId }, idWords(id), 1, done);
      cluster.runUntil(() => done.mock.calls.length > 0, 5_000);
      expect(countReusedId).toHaveBeenCalledTimes(count);
    }
  });
});
