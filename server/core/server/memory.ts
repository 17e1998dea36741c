import type { Machine } from '../../../ledger/machine/machine.ts';

/** An account takes this much memory, in its unit and in the audit log together. */
const ACCOUNT_BYTES = 550;
/** While a replica computes a base, it holds a second audit log with this much for each account. */
const SECOND_LOG_BYTES = 209;
/** Heap and caches take this much under full load. A small server is reckoned with half of its memory. */
const BASE_BYTES = 1.5 * 2 ** 30;
/** The rest is for the reserve, the accounts that are never refused, and those that are under way. */
const USABLE_SHARE = 0.9;
/** A full server takes this share of accounts more for running loans, so that the day's work goes on. */
export const RESERVE_SHARE = 0.05;

/** Gives the number of accounts that fit into so much memory, if no base is computed. */
export function accountsMaxOf(memoryBytes: number): number {
  const baseBytes = Math.min(BASE_BYTES, memoryBytes / 2);
  return Math.floor((memoryBytes * USABLE_SHARE - baseBytes) / ACCOUNT_BYTES);
}

/**
 * Counts the accounts of a server's replicas, with clearing accounts and parts of spread ones, and gives
 * the count from which new ones are refused. That leaves room for the base of the largest replica.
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
