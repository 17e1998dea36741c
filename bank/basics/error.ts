export type BankErrorCode =
  | 'bad_input'
  | 'institution_unknown'
  | 'institution_differs'
  | 'product_unknown'
  | 'terms_differ'
  | 'day_closed'
  | 'day_not_closed'
  | 'day_not_next'
  | 'day_in_future'
  | 'day_stale'
  | 'totals_differ'
  | 'loan_unknown'
  | 'loan_differs'
  | 'deposit_unknown'
  | 'deposit_differs'
  | 'account_differs'
  | 'day_not_worked'
  | 'year_closed'
  | 'over_limit'
  | 'insufficient_funds'
  | 'account_unknown'
  | 'name_taken'
  | 'account_blocked'
  | 'repayment_unknown'
  | 'already_reversed'
  | 'second_draw'
  | 'in_arrears'
  | 'written_off'
  | 'nothing_owed'
  | 'loan_ended'
  | 'loan_paid_out'
  | 'more_than_owed'
  | 'order_unknown'
  | 'id_used'
  | 'id_too_old'
  | 'archived'
  | 'ids_taken'
  | 'release_too_old'
  | 'nothing_measured'
  | 'refused';

/** The code is stable, and the message names the field and what to do. Nothing is half done. */
export class BankError extends Error {
  override readonly name = 'BankError';
  readonly code: BankErrorCode;

  constructor(code: BankErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Others kept changing what an order rests on. The same order may be sent again at once. */
export class BusyError extends BankError {
  constructor(message: string) {
    super('refused', message);
  }
}

/** The ledger has refused something for a reason that the bank's own rules never bring about. */
export function refused(what: string, results: readonly { readonly status: string }[]): BankError {
  const reason = reasonOf(results);
  const side = /^(debit|credit)_account_blocked$/.exec(reason)?.[1];
  const hint = reason === 'memory_full' ? '; ask again when the servers have more memory' : '';
  if (side === undefined)
    return new BankError('refused', `the ledger refuses ${what}: ${reason}${hint}`);
  return new BankError(
    'account_blocked',
    `${what} needs an account of the customer that is blocked for ${side}s; ask again when the block is lifted`,
  );
}

export class UnseenError extends BankError {}

/** Accounts that must be there are missing from an answer. */
export function unseen(code: number): BankError {
  return new UnseenError(
    'refused',
    `the accounts with code ${code} can't be read; use a reader whose grant is not limited by codes`,
  );
}

/** Gives the status of the member for whose sake a chain has failed. */
export function reasonOf(results: readonly { readonly status: string }[]): string {
  const isReason = ({ status }: { status: string }) =>
    !['created', 'linked_event_failed'].includes(status);
  return results.find(isReason)?.status ?? 'created';
}
