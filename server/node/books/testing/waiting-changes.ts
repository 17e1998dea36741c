import { ACCOUNT_ROW_WORDS, AccountWord, BALANCES_WORDS } from '../../../../ledger/layout.ts';
import { groupOf } from '../file/account-changes.ts';
import { addNumbers, openToWrite } from '../file/connection.ts';
import { addChanges } from '../write/balance-rows.ts';
import { BulkTables } from '../write/bulk.ts';

/**
 * Makes books of format 12 or 13 look as older releases leave them: the balances of these accounts
 * wait in account_change, and account_row has outdated ones. `rows` are all accounts as they stand.
 */
export function letChangesWait(file: string, rows: Uint32Array, handles: readonly number[]): void {
  const database = openToWrite(file);
  addNumbers(database);
  const bulk = new BulkTables(database);
  database.exec('BEGIN');
  for (const handle of handles) {
    const row = rows.slice(handle * ACCOUNT_ROW_WORDS, (handle + 1) * ACCOUNT_ROW_WORDS);
    const { debitsPending } = AccountWord;
    const outdated = row.slice().fill(7, debitsPending, debitsPending + BALANCES_WORDS);
    addChanges(database, groupOf(handle), Uint32Array.of(...outdated, ...row));
    bulk.putAccounts(outdated);
  }
  database.exec('COMMIT');
  database.close();
}
