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
 * False if the cluster or the connection has failed, as it would for any institution. A ledger's writers
 * can put anything into its diary, so every other error may come from one institution's books alone.
 */
export function isOfOneInstitution(error: unknown): error is Error {
  if (!(error instanceof ClientError)) return error instanceof Error;
  return !SHARED_FAULTS.includes(error.code);
}

/** True if the accounts and rows of one loan or deposit may have caused the error, which then stops no other. */
export function isOfOneCustomer(error: unknown): error is Error {
  if (error instanceof ClientError) return error.code === 'invalid_argument';
  if (error instanceof BankError) return error.code !== 'release_too_old';
  return [AssertionError, RangeError, TypeError].some((kind) => error instanceof kind);
}
