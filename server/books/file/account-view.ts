import { BalanceRowWord } from '../../../ledger/balance-row.ts';
import { AccountFlag, AccountWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { BLOCK_ENTRIES_MAX, COLUMNS, FIXED_WORDS, FRAME_WORDS } from './account-block.ts';
import { numbersBelow, ONCE } from './whole-rows.ts';

// SQL for the view `account`, which merges each account's row with its newest balances. The text is
// part of the stored schema, and must never change. It relies on SQLite taking the bare columns
// beside max() from the row that has the maximum.

const FIXED_BYTES = FIXED_WORDS * WORD_BYTES;
const BALANCE_BYTES = 4 * WORD_BYTES;
const FLAGS_BYTE = AccountWord.codeAndFlags * WORD_BYTES + 2;
const AFTER_BALANCES = AccountWord.userData128 * WORD_BYTES;
const CLOSED_BYTE = BalanceRowWord.latestTransfer * WORD_BYTES + 7;
const EACH_COLUMN = Array.from({ length: COLUMNS }, (_, column) => column);

/**
 * SQL for the stored size in bytes of balance number `column` (0 to 3) of an account. The SQL
 * column `widths` has one decimal digit per balance: its size in 32-bit words.
 */
const bytesOf = (column: number): string =>
  `widths / ${10 ** (COLUMNS - 1 - column)} % 10 * ${WORD_BYTES}`;
const startOf = (column: number): string =>
  [FIXED_BYTES, ...EACH_COLUMN.slice(0, column).map(bytesOf)].join(' + ');

const BLOCKS = `SELECT place, block, widths, ${startOf(COLUMNS)} AS size,
          (length(block) - ${FRAME_WORDS * WORD_BYTES}) / (${startOf(COLUMNS)}) AS entries
        FROM (SELECT *, CAST(substr(block, 1, ${COLUMNS}) AS INTEGER) AS widths FROM account_block)
        ${ONCE}`;

const HANDLE = [0, 1, 2, 3]
  .map((byte) => `((instr(b, substr(entry, ${byte + 1}, 1)) - 1) << ${8 * byte})`)
  .join(' + ');

const ENTRIES = `SELECT place + i AS place, widths,
          substr(block, ${WORD_BYTES + 1} + i * size, size) AS entry
        FROM (${BLOCKS})
        CROSS JOIN ${numbersBelow(BLOCK_ENTRIES_MAX)} WHERE i < entries ${ONCE}`;

/**
 * Subquery that lists every account in order with its newest entry of balances, or NULL if it has
 * none. It needs only one sort.
 */
const NEWEST_ENTRIES = `SELECT account, max(place), widths, entry FROM (
      SELECT ${HANDLE} + 1 AS account, place, widths, entry FROM (${ENTRIES}) CROSS JOIN bytes
      UNION ALL SELECT rowid, -1, NULL, NULL FROM account_row) GROUP BY account`;

const BALANCES = EACH_COLUMN.map(
  (column) => `substr(entry, 1 + ${startOf(column)}, ${bytesOf(column)})
        || zeroblob(${BALANCE_BYTES} - ${bytesOf(column)})`,
).join('\n        || ');

const FLAGS = `substr(b, 1 + ((instr(b, substr(row, ${FLAGS_BYTE + 1}, 1)) - 1) & ~${AccountFlag.closed})
        + ${AccountFlag.closed} * (substr(entry, ${CLOSED_BYTE + 1}, 1) >= x'80'), 1)`;

/**
 * Subquery with the `rowid` and packed `row` of each account, into which its newest balances and
 * `closed` flag from the log of balances (account_block) are merged. Internal fields after the
 * account's timestamp may be stale.
 */
export const WITH_BLOCKS = `(
    SELECT older.rowid AS rowid, CASE WHEN entry IS NULL THEN row
      ELSE CAST(substr(row, 1, ${AccountWord.debitsPending * WORD_BYTES}) || ${BALANCES}
        || substr(row, ${AFTER_BALANCES + 1}, ${FLAGS_BYTE - AFTER_BALANCES})
        || ${FLAGS} || substr(row, ${FLAGS_BYTE + 2}) AS BLOB) END AS row
    FROM (${NEWEST_ENTRIES}) AS entries
    CROSS JOIN account_row AS older ON older.rowid = entries.account
    CROSS JOIN bytes ${ONCE})`;
