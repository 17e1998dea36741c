import type { Machine } from '../../../ledger/machine/machine.ts';

/** Memory per account, in its unit and the audit log together. */
const ACCOUNT_BYTES = 550;
/**
 * Extra memory per account while a replica summarizes the transfers that are to be archived, for
 * which it holds a second copy of its audit log's state.
 */
const SECOND_LOG_BYTES = 209;
/**
 * Memory of heap and caches under full load. On a small server, half of its memory is assumed
 * instead.
 */
const BASE_BYTES = 1.5 * 2 ** 30;
/**
 * Fraction of memory that counts towards the account limit. The rest is for new accounts of
 * existing loans, accounts that are never refused, and accounts whose creation is in flight.
 */
const USABLE_SHARE = 0.9;
/**
 * Extra accounts, as a fraction of the limit, that a server with full memory still accepts if
 * existing loans need them, so that end-of-day processing can continue.
 */
export const RESERVE_SHARE = 0.05;

/**
 * Returns the number of accounts that fit in `memoryBytes`, not counting the extra memory for
 * archiving.
 */
export function accountsMaxOf(memoryBytes: number): number {
  const baseBytes = Math.min(BASE_BYTES, memoryBytes / 2);
  return Math.floor((memoryBytes * USABLE_SHARE - baseBytes) / ACCOUNT_BYTES);
}

/**
 * Returns the number of accounts in a server's replicas (including internal clearing accounts and
 * shards of accounts), and the limit at which new ones are refused. The limit is `fitting`, the
 * number that fit in memory, reduced by the memory needed to archive the largest replica.
 */
export function accountsIn(
  units: readonly { readonly machine: Pick<Machine, 'accountCount'> }[],
  fitting: number,
): { readonly accounts: number; readonly accountsMax: number } {
  let [accounts, largest] = [0, 0];
  for (const { machine } of units) {
    accounts += machine.accountCount;
    largest = Math.max(largest, machine.accountCount);
  }
  const share = accounts > 0 ? largest / accounts : 1 / Math.max(1, units.length);
  const bytes = ACCOUNT_BYTES + share * SECOND_LOG_BYTES;
  return { accounts, accountsMax: Math.floor((fitting * ACCOUNT_BYTES) / bytes) };
}
