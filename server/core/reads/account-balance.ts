import { TAKES_NO_DEBITS } from '../../../ledger/block.ts';
import { flagsOf } from '../../../ledger/fields.ts';
import { AccountWord, BALANCES_WORDS, RECORD_WORDS } from '../../../ledger/layout.ts';
import { u64At } from '../words.ts';
import { AccountHistory } from './account-history.ts';
import { archivedPage } from './archived.ts';
import { packPage } from './page.ts';
import type { ReadSource } from './source.ts';

/**
 * Size in u32 words of a balance query: the account's id, a u64 timestamp (0 means now) and 2 zero
 * words.
 */
export const BALANCE_QUERY_WORDS = 8;
export const BalanceQueryWord = { accountId: 0, timestamp: 4 } as const;

/**
 * Size in u32 words of a balance result, laid out as in `BalanceWord`. The result is instead empty
 * if the account didn't exist at that time, and only a page header with the flag `archived` if that
 * time is archived.
 */
export const BALANCE_WORDS = BALANCES_WORDS + 4;
export const BalanceWord = {
  balances: 0,
  ledger: BALANCES_WORDS,
  /** 1 if no later booking can change the result, else 0. */
  final: BALANCES_WORDS + 1,
  /**
   * In a query for the current balance, those of the account's flags that forbid debits (closed or
   * frozen); otherwise 0. One zero word follows.
   */
  flags: BALANCES_WORDS + 2,
} as const;

export function accountBalance(source: ReadSource, query: Uint32Array): Uint32Array {
  const { machine } = source;
  const accountId = query.slice(0, 4);
  const timestamp = u64At(query, BalanceQueryWord.timestamp);
  const handle = machine.findAccount(accountId, 0);
  const result = new Uint32Array(BALANCE_WORDS);
  if (handle < 0) return result.subarray(0, 0);
  const record = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, record, 0);
  result[BalanceWord.ledger] = record[AccountWord.ledger]!;
  if (timestamp === 0n) {
    const from = AccountWord.debitsPending;
    result.set(record.subarray(from, from + BALANCES_WORDS));
    result[BalanceWord.flags] = flagsOf(record) & TAKES_NO_DEBITS;
    return result;
  }
  if (timestamp < u64At(record, AccountWord.timestamp)) return result.subarray(0, 0);
  const history = new AccountHistory(source, accountId, handle);
  if (!history.hasBalancesAt(timestamp)) return packPage(archivedPage(machine.horizon!));
  result.set(history.balancesAt(timestamp));
  // Times of booking ascend strictly within a unit, even for imported transfers.
  result[BalanceWord.final] = timestamp <= machine.lastRowTimestamp ? 1 : 0;
  return result;
}
