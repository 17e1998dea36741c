import { expect, it } from 'vitest';
import type { TransferStatus } from '../../client/index.ts';
import { refusalOf } from './refusal.ts';

const TRANSFER = {
  id: 7n,
  debitAccountId: 1n,
  creditAccountId: 2n,
  pendingId: 6n,
  amount: 1n,
  ledger: 978,
  code: 1,
};

it.each<[TransferStatus, string, bigint[]]>([
  ['debit_account_not_found', ': account 1 does not exist', [1n]],
  ['credit_account_already_closed', ': account 2 is closed', [2n]],
  ['exceeds_credits', ': account 1 may not be debited with more than it was credited with', [1n]],
  ['exceeds_debits', ': account 2 may not be credited with more than it was debited with', [2n]],
  ['accounts_must_have_the_same_ledger', ': accounts 1 and 2 are of different ledgers', [1n, 2n]],
  [
    'transfer_must_have_the_same_ledger_as_accounts',
    ': accounts 1 and 2 are not both of ledger 978',
    [1n, 2n],
  ],
  ['pending_transfer_has_different_ledger', ': transfer 6 is not of ledger 978', []],
  ['pending_transfer_has_different_debit_account_id', ': transfer 6 does not debit account 1', []],
  [
    'pending_transfer_has_different_credit_account_id',
    ': transfer 6 does not credit account 2',
    [],
  ],
  ['exists_with_different_ledger', ': this id belongs to a transfer outside ledger 978', []],
  ['pending_transfer_already_voided', ': transfer 6 is voided', []],
  ['exists_with_different_amount', '', []],
])('a transfer refused with %s names what it concerns', (status, why, accountIds) => {
  const { message, facts } = refusalOf(TRANSFER, status);
  expect(message).toBe(`transfer 7 was refused: ${status}${why}`);
  expect(facts).toMatchObject({ code: status, transferId: 7n, pendingId: 6n, accountIds });
});

it.each<TransferStatus>([
  'accounts_must_have_the_same_ledger',
  'transfer_must_have_the_same_ledger_as_accounts',
])('%s tells how to see the ledgers of the accounts', (status) => {
  expect(refusalOf(TRANSFER, status).facts.hint).toBe(
    "'evenkeel account show 1 2' shows their ledgers",
  );
});
