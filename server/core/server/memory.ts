import type { LedgerUnit } from '../unit/unit.ts';

/** An account takes this much memory, in its unit and in the audit log together. */
const ACCOUNT_BYTES = 550;
/** Heap and caches take this much under full load. A small server is reckoned with half of its memory. */
const BASE_BYTES = 1.5 * 2 ** 30;
/** The rest is for the accounts that are never refused, and for those that are under way. */
const USABLE_SHARE = 0.9;

/** Gives the number of accounts from which a server with so much memory refuses new ones. */
export function accountsMaxOf(memoryBytes: number): number {
  const baseBytes = Math.min(BASE_BYTES, memoryBytes / 2);
  return Math.floor((memoryBytes * USABLE_SHARE - baseBytes) / ACCOUNT_BYTES);
}

/** Counts the accounts of a server's replicas, with clearing accounts and parts of spread ones. */
export function accountsIn(units: readonly LedgerUnit[]): number {
  return units.reduce((sum, { machine }) => sum + machine.accountCount, 0);
}
