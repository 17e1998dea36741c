import { ClientError, type ClientErrorCode } from '../../client/index.ts';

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
