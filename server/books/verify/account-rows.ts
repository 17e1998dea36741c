import type { AccountHandle } from '../../../ledger/handle.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  AccountWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { putId } from '../file/columns.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { CHUNK_ACCOUNTS, NewestBalances } from '../read/newest-balances.ts';
import { VerifiedAccounts } from './accounts.ts';
import { differ } from './difference.ts';
import { hexWord } from './words.ts';

const ROW_BYTES = ACCOUNT_ROW_WORDS * WORD_BYTES;
const TABLE = 'account_row';
/**
 * Scratch buffer for the id of the account being checked, big-endian as in the column
 * account_row.id.
 */
const OWN_ID = new Uint32Array(4);
const OWN_ID_BYTES = Buffer.from(OWN_ID.buffer);

/**
 * Loads the ids and flags of all accounts for verification. Balances start at 0, because replaying
 * the transfer rows computes them.
 */
export function loadAccounts(file: CheckedFile, onChunk: (done: number) => void): VerifiedAccounts {
  const count = file.database.prepare('SELECT count(*) FROM account_row').pluck();
  const accounts = new VerifiedAccounts(file.reading(TABLE, () => count.get() as number));
  let lastTimestamp = 0n;
  for (const rows of accountChunks(file)) {
    for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS) {
      const timestamp = u64At(rows, at + AccountWord.timestamp);
      if (timestamp <= lastTimestamp) {
        const name = `row ${accounts.count + 1} timestamp`;
        differ(TABLE, name, `one after ${lastTimestamp}`, timestamp);
      }
      lastTimestamp = timestamp;
      accounts.add(rows, at);
    }
    onChunk(accounts.count);
  }
  return accounts;
}

/**
 * Compares each stored account with the state computed by replaying the transfer rows. Throws at
 * the first difference.
 */
export function compareAccounts(
  file: CheckedFile,
  accounts: VerifiedAccounts,
  onChunk: (done: number) => void,
): void {
  const balances = new NewestBalances(file, accounts.count);
  let handle = 0;
  for (const rows of accountChunks(file)) {
    balances.applyTo(rows);
    for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS) {
      accounts.compare(handle as AccountHandle, rows, at);
      handle += 1;
    }
    onChunk(handle);
  }
}

/**
 * First step in deriving how many archived transfers each account had: adds its stored total number
 * of transfers to `accounts`. The caller then subtracts the unarchived ones.
 */
export function countRows(file: CheckedFile, accounts: VerifiedAccounts): void {
  const balances = new NewestBalances(file, accounts.count);
  let handle = 0;
  for (const rows of accountChunks(file)) {
    balances.applyTo(rows);
    for (let at = AccountRowWord.transferCount; at < rows.length; at += ACCOUNT_ROW_WORDS) {
      accounts.addToCount(handle++ as AccountHandle, rows[at]!);
    }
  }
}

/**
 * Yields the rows of account_row in chunks, in order, after checking each row's position, length,
 * CRC-32 and id.
 */
function* accountChunks(file: CheckedFile): Generator<Uint32Array> {
  const next = file.database
    .prepare(
      `SELECT rowid, id, row FROM account_row WHERE rowid > ? ORDER BY rowid LIMIT ${CHUNK_ACCOUNTS}`,
    )
    .raw()
    .safeIntegers();
  let last = -(2n ** 63n);
  let expected = 1n;
  for (;;) {
    const all = file.reading(TABLE, () => next.all(last)) as [bigint, Uint8Array, Uint8Array][];
    if (all.length === 0) return;
    const rows = new Uint32Array(all.length * ACCOUNT_ROW_WORDS);
    for (const [position, [rowid, id, blob]] of all.entries()) {
      if (rowid !== expected) differ(TABLE, `row ${expected}`, 'an account', `row ${rowid} next`);
      if (blob.byteLength !== ROW_BYTES) {
        differ(TABLE, `row ${rowid} length`, ROW_BYTES, blob.byteLength);
      }
      const at = position * ACCOUNT_ROW_WORDS;
      new Uint8Array(rows.buffer).set(blob, at * WORD_BYTES);
      checkRow(rows, at, Number(rowid) - 1, id);
      expected += 1n;
    }
    yield rows;
    last = expected - 1n;
  }
}

/**
 * Checks a stored account row's CRC-32 and its `id` column. On disk the CRC-32 occupies the field
 * for the account's index (handle), so this also restores that index.
 */
function checkRow(rows: Uint32Array, at: number, handle: number, id: Uint8Array): void {
  const crc = rows[at + AccountRowWord.handle]!;
  rows[at + AccountRowWord.handle] = handle;
  const expected = crc32OfWords(rows, at, ACCOUNT_ROW_WORDS);
  if (crc !== expected) {
    differ(TABLE, `row ${handle + 1} CRC-32`, hexWord(expected), hexWord(crc));
  }
  putId(OWN_ID, 0, rows, at + AccountWord.id);
  if (OWN_ID_BYTES.equals(id)) return;
  const own = OWN_ID_BYTES.toString('hex');
  differ(TABLE, `row ${handle + 1} id`, own, Buffer.from(id).toString('hex'));
}
