import { ACCOUNT_ROW_WORDS, AccountRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { equal } from '../../../ledger/u128.ts';
import { wordsOf } from '../../../ledger/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { scanTable, type UpgradeSteps } from './steps.ts';

// Release 0.2.0 buffered changes of accounts in the table account_change, where the newest
// overrides the account's row. A change is an ACCOUNT row and a CRC-32. Accounts are grouped by
// handle. The high 32 bits of `place` are the group, and the low 32 number its changes, which
// account_group counts.

const TABLE = 'account_change';
const GROUP_ACCOUNTS = 65_536;
const ROW_BYTES = ACCOUNT_ROW_WORDS * WORD_BYTES;

const COUNTED = 'SELECT number, changes, changes FROM account_group ORDER BY 1';
const FOUND = `SELECT place >> 32, count(*), (max(place) & 0xffffffff) + 1 FROM ${TABLE}
  GROUP BY 1 ORDER BY 1`;

type Change = [place: bigint, account: bigint, change: Buffer, stored: Buffer | null];

/**
 * Applies the changes of accounts that release 0.2.0 buffered in account_change to account_row,
 * oldest first.
 */
export function* applyAccountChanges(file: CheckedFile): UpgradeSteps {
  const { database } = file;
  const listOf = (sql: string): string =>
    database.prepare(sql).raw().safeIntegers().all().join(';');
  if (listOf(COUNTED) !== listOf(FOUND)) {
    throw file.corrupt(TABLE, 'it does not have the changes that account_group counts');
  }
  const put = database.prepare('UPDATE account_row SET row = ? WHERE rowid = ?');
  yield* scanTable<Change>(database, {
    table: TABLE,
    key: 'place',
    columns: 'account, row, (SELECT row FROM account_row WHERE rowid = old.account)',
    take(changes) {
      for (const change of changes) put.run(newRow(file, change), change[1]);
    },
  });
}

/**
 * Verifies an update of an account that an old file format had buffered, and the account row that
 * it replaces. Returns the new row in stored form, with its CRC-32 in the field for the account's
 * index.
 */
function newRow(file: CheckedFile, [place, account, change, stored]: Change): Uint32Array {
  const handle = Number(account) - 1;
  const row = change.length === ROW_BYTES + WORD_BYTES ? wordsOf(change) : null;
  const crc = row && crc32OfWords(row, 0, ACCOUNT_ROW_WORDS);
  const isIntact =
    row?.[AccountRowWord.handle] === handle &&
    row[ACCOUNT_ROW_WORDS] === (crc! ^ Number(place & 0xffff_ffffn)) >>> 0 &&
    Math.floor(handle / GROUP_ACCOUNTS) === Number(place >> 32n);
  if (!isIntact) throw file.corrupt(TABLE, `row ${place} fails its CRC-32`);
  const oldRow =
    stored?.length === ROW_BYTES ? wordsOf(stored) : new Uint32Array(ACCOUNT_ROW_WORDS);
  const oldCrc = oldRow[AccountRowWord.handle];
  oldRow[AccountRowWord.handle] = handle;
  if (oldCrc !== crc32OfWords(oldRow, 0, ACCOUNT_ROW_WORDS)) {
    throw file.corrupt('account_row', `row ${account} is lost, or fails its CRC-32`);
  }
  if (!equal(row, 0, oldRow, 0)) throw file.corrupt(TABLE, `row ${place} has another id`);
  row[AccountRowWord.handle] = crc!;
  return row.subarray(0, ACCOUNT_ROW_WORDS);
}
