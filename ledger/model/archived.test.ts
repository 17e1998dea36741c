import { expect, it } from 'vitest';
import { TransferStatus as S } from '../status.ts';
import { accountOf, transferOf } from '../testing/records.ts';
import { mayBeArchived } from './archived.ts';
import { Flag } from './fields.ts';
import { ModelLedger } from './ledger.ts';

const pay = (id: bigint, flags = 0) => transferOf({ id, debit: 1n, credit: 2n, amount: 1n, flags });
const post = (id: bigint, pendingId: bigint) => ({ ...pay(id, Flag.post), pendingId });
const { exists_archived, id_too_old, linked_event_failed, pending_transfer_archived } = S;

it.each([
  ['a booked id', [pay(1n)], [exists_archived], true],
  ['a new id', [pay(9n)], [exists_archived], false],
  ['a hold that is posted', [post(9n, 2n)], [pending_transfer_archived], true],
  ['a hold that is open', [post(9n, 4n)], [pending_transfer_archived], false],
  ['a post that is booked', [post(3n, 2n)], [pending_transfer_archived], false],
  ['the first failure', [pay(8n, Flag.linked), pay(9n)], [linked_event_failed, id_too_old], true],
  ['a later failure', [pay(1n, Flag.linked), pay(9n)], [linked_event_failed, id_too_old], false],
])('a horizon may or may not hide %s', (_name, events, told, isAllowed) => {
  const ledger = new ModelLedger();
  ledger.createAccounts([accountOf({ id: 1n }), accountOf({ id: 2n })], 1n);
  ledger.createTransfers(
    [pay(1n), pay(2n, Flag.pending), post(3n, 2n), pay(4n, Flag.pending)],
    10n,
  );
  expect(mayBeArchived(ledger, events, told, 20n)).toBe(isAllowed);
  expect(ledger.transfers.size).toBe(4);
});
