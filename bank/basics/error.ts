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
  | 'account_closed'
  | 'account_in_use'
  | 'repayment_unknown'
  | 'already_reversed'
  | 'second_draw'
  | 'in_arrears'
  | 'written_off'
  | 'nothing_owed'
  | 'loan_ended'
  | 'loan_paid_out'
  | 'more_than_owed'
  | 'more_than_paid'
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

/** A message begins with the bank's own name for a field. These have another in requests, beyond underscores. */
const REQUEST_FIELDS: ReadonlyMap<string, string> = new Map([
  ['start', 'start_day'],
  ['method', 'equal_principal'],
  ['from', 'from_day'],
  ['first-due', 'first_due_day'],
  ['next-due', 'next_due_day'],
  ['pause-until', 'pause_until_day'],
  ['interest-from', 'interest_from_day'],
  ['arrears-since', 'arrears_since_day'],
  ['as-of', 'as_of_day'],
  ['order', 'order_id'],
  ['reason', 'note.text'],
]);

/** Gives the name that a field has in the requests of the service Bank. */
export function requestField(own: string): string {
  return REQUEST_FIELDS.get(own) ?? own.replaceAll('-', '_');
}

/** Undoes `requestField`, also for a field of a message within the request. */
export function ownField(path: string): string {
  const field = path.replace(/^(schedule|terms)\./, '');
  return [...REQUEST_FIELDS].find(([, one]) => one === field)?.[0] ?? field.replaceAll('_', '-');
}

/** Gives the error with another name for its field, if it begins with one. */
export function renamed(error: BankError, nameOf: (field: string) => string): BankError {
  const message = error.message.replace(/^[a-z][a-z_.-]*(?=:)/, nameOf);
  return message === error.message ? error : new BankError(error.code, message);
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
