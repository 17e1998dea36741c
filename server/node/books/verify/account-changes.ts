import { ACCOUNT_ROW_WORDS, AccountRowWord } from '../../../../ledger/layout.ts';
import {
  CHANGES_TABLE,
  GROUP_ACCOUNTS,
  GROUP_PLACES,
  readChanges,
} from '../file/account-changes.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { differ, mustEqual } from './difference.ts';

const ACCOUNTS_OF_GROUP = `SELECT account FROM ${CHANGES_TABLE}
  WHERE place >= ? AND place < ? ORDER BY place`;

/**
 * Checks what only the view `account` reads: that each waiting change names its own account, and
 * that none lies outside the groups of the accounts.
 */
export function checkAccountChanges({ database }: CheckedFile, accounts: number): void {
  const named = database.prepare(ACCOUNTS_OF_GROUP).pluck();
  const found = { [CHANGES_TABLE]: 0, account_group: 0 };
  for (let group = 0; group * GROUP_ACCOUNTS < accounts; group += 1) {
    const rows = readChanges(database, group);
    const first = group * GROUP_PLACES;
    for (const [i, account] of (named.all(first, first + GROUP_PLACES) as number[]).entries()) {
      const [name, own] = [
        `row ${first + i}`,
        rows[i * ACCOUNT_ROW_WORDS + AccountRowWord.handle]!,
      ];
      mustEqual(CHANGES_TABLE, `${name} account`, own + 1, account);
      if (own >= accounts) differ(CHANGES_TABLE, name, 'a change of an account', `row ${own + 1}`);
    }
    found[CHANGES_TABLE] += rows.length / ACCOUNT_ROW_WORDS;
    if (rows.length > 0) found.account_group += 1;
  }
  for (const [table, count] of Object.entries(found)) {
    const stored = database.prepare(`SELECT count(*) FROM ${table}`).pluck().get() as number;
    mustEqual(table, 'rows', count, stored);
  }
}
