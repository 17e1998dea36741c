import { type NewTransfer, TransferFlag, type TransferStatus } from '../../client/index.ts';
import { isDepositId } from '../../proto/bank/ids.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { timeText } from '../../tools/terminal/time.ts';

type Subject = 'debit' | 'credit' | 'both' | 'pending' | 'transfer';

/**
 * For each refusal status, the account or transfer that it concerns and a phrase that explains it.
 * `{ledger}`, `{debit}` and `{credit}` are filled in from the transfer. Statuses that are not
 * listed concern the request itself.
 */
const REASONS: Readonly<Partial<Record<TransferStatus, readonly [Subject, string]>>> = {
  debit_account_not_found: ['debit', 'does not exist'],
  credit_account_not_found: ['credit', 'does not exist'],
  debit_account_already_closed: ['debit', 'is closed'],
  credit_account_already_closed: ['credit', 'is closed'],
  debit_account_blocked: ['debit', 'is blocked for debits'],
  credit_account_blocked: ['credit', 'is blocked for credits'],
  block_has_wrong_accounts: ['debit', 'is a spread account, and cannot be blocked'],
  amount_block_needs_debit_limit: ['debit', 'has no limit, so a blocked amount would stop nothing'],
  pending_transfer_has_different_blocking_flags: ['pending', 'is a block'],
  exceeds_credits: ['debit', 'may not be debited with more than it was credited with'],
  exceeds_debits: ['credit', 'may not be credited with more than it was debited with'],
  accounts_must_be_different: ['debit', 'is on both sides'],
  accounts_must_have_the_same_ledger: ['both', 'are of different ledgers'],
  transfer_must_have_the_same_ledger_as_accounts: ['both', 'are not both of ledger {ledger}'],
  imported_event_timestamp_must_postdate_debit_account: ['debit', 'was opened later'],
  imported_event_timestamp_must_postdate_credit_account: ['credit', 'was opened later'],
  overflows_debits: ['debit', 'would have more debits than 128 bits hold'],
  overflows_debits_pending: ['debit', 'would have more pending debits than 128 bits hold'],
  overflows_debits_posted: ['debit', 'would have more posted debits than 128 bits hold'],
  overflows_credits: ['credit', 'would have more credits than 128 bits hold'],
  overflows_credits_pending: ['credit', 'would have more pending credits than 128 bits hold'],
  overflows_credits_posted: ['credit', 'would have more posted credits than 128 bits hold'],
  pending_transfer_not_found: ['pending', 'does not exist'],
  pending_transfer_not_pending: ['pending', 'never was pending'],
  pending_transfer_already_posted: ['pending', 'is posted'],
  pending_transfer_already_voided: ['pending', 'is voided'],
  pending_transfer_expired: ['pending', 'has expired'],
  pending_transfer_has_different_ledger: ['pending', 'is not of ledger {ledger}'],
  pending_transfer_has_different_debit_account_id: ['pending', 'does not debit account {debit}'],
  pending_transfer_has_different_credit_account_id: ['pending', 'does not credit account {credit}'],
  pending_transfer_has_different_code: ['pending', 'has another code'],
  pending_transfer_has_different_amount: ['pending', 'has reserved another amount'],
  exists_with_different_ledger: ['transfer', 'belongs to a transfer outside ledger {ledger}'],
  exists_with_different_debit_account_id: [
    'transfer',
    'belongs to a transfer that does not debit account {debit}',
  ],
  exists_with_different_credit_account_id: [
    'transfer',
    'belongs to a transfer that does not credit account {credit}',
  ],
  exceeds_pending_transfer_amount: ['pending', 'has reserved less'],
  id_already_failed: ['transfer', 'was refused before, and stays refused'],
  id_too_old: ['transfer', 'is from before the archive horizon, and may have been booked then'],
  exists_archived: ['transfer', 'was booked, and its transfer is archived'],
  pending_transfer_archived: ['pending', 'is archived, and is not pending any more'],
};

const AMBIGUOUS = [
  'pending',
  'is the id of several holds; choose one with --accounts and --ledger',
] as const;
const DEPOSIT_HINT =
  "it is a term deposit, which is locked until its maturity, or a deposit that has ended; 'evenkeel deposit close' ends a term deposit early";
export const PROOF_HINT =
  "'evenkeel audit prove transfer ID FILE --backup PLACE' finds an archived transfer in the backup";

/**
 * Builds the error for a refused transfer, naming the accounts concerned, the reason and a hint.
 */
export function refusalOf(transfer: NewTransfer, status: TransferStatus): FailedError {
  const { id, debitAccountId, creditAccountId, pendingId } = transfer;
  const isAmbiguous = status === 'debit_account_id_must_not_be_zero' && Boolean(pendingId);
  const [subject, reason] = isAmbiguous ? AMBIGUOUS : (REASONS[status] ?? ['transfer', null]);
  const accountIds = {
    debit: [debitAccountId],
    credit: [creditAccountId],
    both: [debitAccountId, creditAccountId],
    pending: [],
    transfer: [],
  }[subject];
  const names = accountIds.map(formatId).join(' and ');
  const who = {
    debit: `account ${names}`,
    credit: `account ${names}`,
    both: `accounts ${names}`,
    pending: `transfer ${formatId(pendingId ?? 0n)}`,
    transfer: 'this id',
  }[subject];
  const isDeposit = status.endsWith('_already_closed') && accountIds.some(isDepositId);
  const why = reason === null ? '' : `: ${who} ${filledIn(reason, transfer)}`;
  return new FailedError(`transfer ${formatId(id)} was refused: ${status}${why}`, {
    code: status,
    hint: isDeposit ? DEPOSIT_HINT : hintOf(status, accountIds.map(formatId).join(' ')),
    transferId: id,
    pendingId,
    accountIds,
  });
}

function filledIn(reason: string, transfer: NewTransfer): string {
  const closes = (transfer.flags ?? 0) & (TransferFlag.closingDebit | TransferFlag.closingCredit);
  if (closes !== 0 && reason.startsWith('is blocked')) return 'is blocked';
  return reason
    .replace('{ledger}', `${transfer.ledger}`)
    .replace('{debit}', formatId(transfer.debitAccountId))
    .replace('{credit}', formatId(transfer.creditAccountId));
}

function hintOf(status: TransferStatus, names: string): string | undefined {
  if (status === 'id_already_failed' || status.startsWith('exists_with_different_'))
    return 'leave out --id to book it as a new transfer';
  if (status === 'id_too_old' || status === 'exists_archived') return PROOF_HINT;
  if (status.endsWith('_account_not_found'))
    return `'evenkeel account create ${names}' makes the account`;
  if (status === 'exceeds_credits' || status === 'exceeds_debits')
    return `'evenkeel account show ${names}' shows its balance, and how much is available after holds and blocks`;
  if (status.endsWith('_account_blocked')) return `'evenkeel block list ${names}' shows why`;
  if (status === 'amount_block_needs_debit_limit') return 'block it with --debits instead';
  if (status === 'reserved_flag')
    return 'flags: the server is too old for these flags; upgrade all servers';
  if (status.endsWith('_blocking_flags')) return "'evenkeel block lift' lifts it";
  if (status.includes('_the_same_ledger'))
    return `'evenkeel account show ${names}' shows their ledgers`;
  return undefined;
}

export function archivedText(horizon: bigint): string {
  return `note: transfers up to ${timeText(horizon)} are archived, and are not shown`;
}

export function noAccount(accountIds: readonly bigint[], when = ''): FailedError {
  const names = accountIds.map(formatId).join(', ');
  return new FailedError(`there is no account ${names}${when}`, {
    code: 'account_not_found',
    accountIds,
  });
}

export function noTransfer(transferId: bigint): FailedError {
  const facts = { code: 'transfer_not_found', transferId };
  return new FailedError(`there is no transfer ${formatId(transferId)}`, facts);
}
