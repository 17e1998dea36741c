// Support for calls to the Bank service. Commands send changes through that service, which
// authorizes and logs them, and read with the bank library directly.

import { type Day, formatDay } from '../../bank/basics/dates.ts';
import { BankError, libraryField, renamed } from '../../bank/basics/error.ts';
import { formatRate } from '../../bank/interest/rate.ts';
import { type BankResponse, ClientError, type Identity, type Role } from '../../client/index.ts';
import { type ErrorFacts, FailedError } from '../../tools/terminal/exit.ts';

type Status = Pick<BankResponse<'draw'>, 'status' | 'message' | 'ok'>;

/**
 * Awaits a call to the servers' Bank service, and returns the response if it succeeded. A rejection
 * is thrown as a `BankError`. Field names in its message are translated from the API's to the bank
 * library's, so that commands can handle errors from both alike.
 */
export async function unwrap<Response extends Status>(call: Promise<Response>): Promise<Response> {
  const response = await call.catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'invalid_argument') throw error;
    return refuse('bad_input', error.message.replace(`[${error.code}] `, ''));
  });
  return response.ok ? response : refuse(response.status as BankError['code'], response.message);
}

function refuse(code: BankError['code'], message: string): never {
  const text = message
    .replace('with_missed', '--with-missed')
    .replace(/with backdate$/, 'with --backdate');
  throw renamed(new BankError(code, text), libraryField);
}

export function dayField(day: Day | undefined): string | undefined {
  return day === undefined ? undefined : formatDay(day);
}

export function rateField(rate: number | undefined): string | undefined {
  return rate === undefined ? undefined : formatRate(rate);
}

/**
 * Whether the caller has `role` for all account codes of the ledger. Always true while access
 * control is off.
 */
export function hasRole({ inForce, grants }: Identity, role: Role, ledger: number): boolean {
  return (
    !inForce ||
    grants.some(
      (one) => one.role === role && one.codes.length === 0 && [0, ledger].includes(one.ledger),
    )
  );
}

/**
 * Returns a rejection handler that rethrows a `ClientError` with `facts`, whose hint says how to
 * repeat the command safely. It rethrows other errors unchanged.
 */
export function withRetryHint(facts: ErrorFacts): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    throw new FailedError(error.message, { ...facts, cause: error });
  };
}
