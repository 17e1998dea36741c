import { AssertionError } from 'node:assert';
import { ClientError, type ClientErrorCode } from '../../client/index.ts';
import { BankError } from './error.ts';

const SHARED_FAULTS: readonly ClientErrorCode[] = [
  'unavailable',
  'disk_full',
  'unauthenticated',
  'untrusted_server',
  'other_cluster',
  'unimplemented',
  'aborted',
  'closed',
];

/**
 * Whether an error may be specific to one institution (bank), so that a job over several can go on
 * with the others. False only for failures of the cluster or the connection, because bad data in
 * one bank's ledger can cause any other error.
 */
export function isOfOneInstitution(error: unknown): error is Error {
  if (!(error instanceof ClientError)) return error instanceof Error;
  return !SHARED_FAULTS.includes(error.code);
}

/**
 * Whether an error may be caused by the data of a single loan or deposit, so that a batch job can
 * skip it and go on.
 */
export function isOfOneCustomer(error: unknown): error is Error {
  if (error instanceof ClientError) return error.code === 'invalid_argument';
  if (error instanceof BankError) return error.code !== 'release_too_old';
  return [AssertionError, RangeError, TypeError].some((kind) => error instanceof kind);
}

/**
 * Awaits a booking of end-of-day processing that needs the role `lender`, because `why`. Without
 * that role it rejects with a `BankError`, so that the other customers are still served.
 */
export function asLender<Result>(why: string, booking: Promise<Result>): Promise<Result> {
  return booking.catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'permission_denied') throw error;
    throw new BankError('refused', `${why}; grant the role lender to the end-of-day job`);
  });
}
