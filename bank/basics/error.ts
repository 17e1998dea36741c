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

/**
 * An error of the bank library. `code` is stable, and the message names the offending field and
 * what to do. Nothing is left half done.
 */
export class BankError extends Error {
  override readonly name = 'BankError';
  readonly code: BankErrorCode;

  constructor(code: BankErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Maps the field names that prefix the library's error messages to those of the Bank service's
 * requests. Lists only names that differ by more than hyphens and underscores.
 */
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

/**
 * Translates a field name of the library's error messages (`first-due`) to its name in the Bank
 * service's requests (`first_due_day`).
 */
export function requestField(own: string): string {
  return REQUEST_FIELDS.get(own) ?? own.replaceAll('-', '_');
}

/**
 * Translates a field of a Bank service request to the name in the library's error messages. The
 * inverse of `requestField`, which also drops a `schedule.` or `terms.` prefix.
 */
export function libraryField(path: string): string {
  const field = path.replace(/^(schedule|terms)\./, '');
  return [...REQUEST_FIELDS].find(([, one]) => one === field)?.[0] ?? field.replaceAll('_', '-');
}

/**
 * Returns the error with the leading `field:` of its message translated by `nameOf`, or unchanged
 * if it has none.
 */
export function renamed(error: BankError, nameOf: (field: string) => string): BankError {
  const message = error.message.replace(/^[a-z][a-z_.-]*(?=:)/, nameOf);
  return message === error.message ? error : new BankError(error.code, message);
}

/** Throws `bad_input` for a field of the caller's request. */
export function refuse(field: string, text: string): never {
  throw new BankError('bad_input', `${field}: ${text}`);
}

/**
 * Optimistic concurrency gave up: concurrent changes kept invalidating what the operation had read.
 * It is safe to retry at once.
 */
export class BusyError extends BankError {
  constructor(message: string) {
    super('refused', message);
  }
}

/**
 * Returns the error for a booking that the ledger rejected: `account_blocked` for a frozen account,
 * and otherwise the generic `refused`. `what` names the booking in the message.
 */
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

export class HiddenCodeError extends BankError {}

/**
 * Returns the error for accounts with this account code that must exist but are missing from a
 * response. That happens if the caller's permissions are limited to other account codes.
 */
export function hiddenCode(code: number): BankError {
  return new HiddenCodeError(
    'refused',
    `the accounts with code ${code} can't be read; use a reader whose grant is not limited by codes`,
  );
}

/** Returns the status of the event that caused a linked chain to fail, or 'created' if none did. */
export function reasonOf(results: readonly { readonly status: string }[]): string {
  const isReason = ({ status }: { status: string }) =>
    !['created', 'linked_event_failed'].includes(status);
  return results.find(isReason)?.status ?? 'created';
}
