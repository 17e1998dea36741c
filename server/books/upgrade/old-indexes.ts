import { crc32 } from 'node:zlib';
import {
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { wordsOf, writeU64 } from '../../../ledger/words.ts';
import { isTransfer, rowKindOf } from '../../core/books/row.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { concat, u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { idBlob } from '../file/columns.ts';
import type { BooksMeta } from '../file/schema.ts';
import { stripCrc } from '../file/with-crc.ts';
import { StoredRows } from '../read/stored-rows.ts';
import {
  compare,
  HISTORY,
  historyEntries,
  IDS,
  type LsmIndex,
  swapOrder,
  USER_DATA,
  USER_DATA_FIELDS,
} from '../runs/entries.ts';
import { RunWriter } from '../runs/writer.ts';
import { scanTable, type TargetSchema, type UpgradeSteps } from './steps.ts';

// In older formats each index is a table, already in key order, whose entries are older than those
// of any LSM run. So one pass turns each table into the oldest run of its index.

/** The first file format that writes new index entries to LSM runs instead of tables. */
const RUNS_FORMAT = 14;
const SCANNED_ROWS = 65_536;

type Entry = [value: Buffer, timestamp: bigint];

export function* moveIndexes(
  file: CheckedFile,
  meta: BooksMeta,
  target: TargetSchema,
): UpgradeSteps {
  const runs = new RunWriter(file.database);
  yield* moveIds(file, runs);
  yield* moveIdRuns(file, runs);
  yield* moveHistory(file, runs);
  yield* moveUserData(file, runs, meta, target);
  runs.save(meta.transferCount);
}

/**
 * Copies the ids of booked transfers into an LSM run. Older formats store them in the table
 * transfer_id, where `burnt` = 0 distinguishes them from the ids of failed transfers.
 */
function moveIds(file: CheckedFile, runs: RunWriter): UpgradeSteps {
  const table = 'transfer_id';
  const append = appender(file, table, runs, IDS);
  return scanTable<[...Entry, burnt: bigint]>(file.database, {
    table,
    key: 'id',
    columns: 'timestamp, burnt',
    take(all) {
      const rows = all.filter(([, , burnt]) => burnt === 0n);
      append(entriesOf(file, table, IDS, rows));
    },
  });
}

/**
 * Copies the legacy table transfer_id_run into an LSM run. Each of its rows has little-endian (id,
 * timestamp) pairs, then a CRC-32.
 */
function moveIdRuns(file: CheckedFile, runs: RunWriter): UpgradeSteps {
  const table = 'transfer_id_run';
  const append = appender(file, table, runs, IDS);
  const unpack = ([lastId, stored]: [Buffer, Buffer]): Uint32Array => {
    const bytes = stored.subarray(0, -WORD_BYTES);
    const isWhole = bytes.length > 0 && bytes.length % (IDS.entryWords * WORD_BYTES) === 0;
    const entries = isWhole && crc32(bytes) === wordsOf(stored).at(-1) ? wordsOf(bytes) : null;
    if (entries === null || !idBlob(entries, entries.length - IDS.entryWords).equals(lastId)) {
      throw file.corrupt(table, `the run up to id ${lastId.toString('hex')} fails its CRC-32`);
    }
    for (let at = 0; at < entries.length; at += IDS.entryWords) swapOrder(entries, at);
    return entries;
  };
  return scanTable<[Buffer, Buffer]>(file.database, {
    table,
    key: 'last_id',
    columns: 'entries',
    pageRows: 256,
    take: (rows) => append(concat(rows.map(unpack))),
  });
}

/**
 * Copies the legacy table of accounts' past balances into an LSM run. Its column `balances` has the
 * balances, then a CRC-32 that also covers the account and the timestamp.
 */
function moveHistory(file: CheckedFile, runs: RunWriter): UpgradeSteps {
  const table = 'history';
  const append = appender(file, table, runs, HISTORY);
  const withCrc = new Uint32Array(HISTORY_ROW_WORDS + 1);
  const bytes = new Uint8Array(withCrc.buffer);
  const tail = bytes.subarray(HistoryRowWord.balances * WORD_BYTES);
  return scanTable<[account: bigint, timestamp: bigint, balances: Buffer]>(file.database, {
    table,
    key: 'account, timestamp',
    columns: 'balances',
    take(all) {
      const rows = new Uint32Array(all.length * HISTORY_ROW_WORDS);
      for (const [i, [account, timestamp, balances]] of all.entries()) {
        writeU64(withCrc, HistoryRowWord.rowTimestamp, BigInt.asUintN(64, timestamp));
        withCrc[HistoryRowWord.handle] = Number(account);
        const fits = balances.length === tail.length && account === BigInt.asUintN(32, account);
        if (fits) tail.set(balances);
        const row = fits ? stripCrc(bytes, HISTORY_ROW_WORDS) : null;
        if (row === null) {
          throw file.corrupt(table, `entry of account ${account} at ${timestamp} fails its CRC-32`);
        }
        rows.set(row, i * HISTORY_ROW_WORDS);
      }
      append(historyEntries(rows));
    },
  });
}

/**
 * Copies the legacy index of transfers by user data into LSM runs. It drops the entries for the
 * credit sides of cross-unit transfers, because the current format indexes those only in the debit
 * account's unit.
 */
function* moveUserData(
  file: CheckedFile,
  runs: RunWriter,
  meta: BooksMeta,
  target: TargetSchema,
): UpgradeSteps {
  const { database } = file;
  const table = 'user_data';
  const hasAll = meta.formatVersion < RUNS_FORMAT;
  const newest = database.prepare(`SELECT coalesce(max(timestamp), 0) FROM ${table}`).pluck();
  database.exec(`CREATE TABLE ${target}.far_side (timestamp INTEGER, bits INTEGER, value BLOB,
    PRIMARY KEY (timestamp, bits)) WITHOUT ROWID`);
  yield* listCreditSides(
    file,
    meta,
    hasAll ? TIMESTAMP_MAX : (newest.safeIntegers().get() as bigint),
  );
  let missing = database.prepare('SELECT count(*) FROM far_side').pluck().get() as number;
  const fields = USER_DATA_FIELDS.map(({ bits }) => {
    const index = USER_DATA[bits];
    return { bits: BigInt(bits), index, append: appender(file, table, runs, index) };
  });
  yield* scanTable<[bits: bigint, ...Entry, isFar: bigint]>(database, {
    table,
    key: 'bits, value, timestamp',
    columns: `EXISTS (SELECT 1 FROM far_side
      WHERE (timestamp, bits, value) = (old.timestamp, old.bits, old.value))`,
    take(all) {
      const rows = all.filter(([, , , isCredit]) => isCredit === 0n);
      missing -= all.length - rows.length;
      for (const [bits, some] of Map.groupBy(rows, (row) => row[0])) {
        const field = fields.find((one) => one.bits === bits);
        if (field === undefined) throw file.corrupt(table, `no field has ${bits} bits`);
        const entries = some.map(([, value, timestamp]): Entry => [value, timestamp]);
        field.append(entriesOf(file, table, field.index, entries));
      }
    },
  });
  if (hasAll && missing > 0) throw file.corrupt(table, `it lacks ${missing} entries`);
  database.exec('DROP TABLE far_side');
}

/**
 * Lists, in the scratch table far_side, the user data index entries that a conversion must drop:
 * those for the credit sides of cross-unit transfers booked up to the time `last`.
 */
function* listCreditSides(
  file: CheckedFile,
  { transferCount }: BooksMeta,
  last: bigint,
): UpgradeSteps {
  const stored = new StoredRows(file);
  const insert = file.database.prepare('INSERT INTO far_side VALUES (?, ?, ?)');
  for (let from = 0n, done = 0; ;) {
    const rows = stored.within({ from, to: last, limit: SCANNED_ROWS });
    if (rows.length === 0) return;
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      if (rowKindOf(rows, at) !== RowKind.creditSide || !isTransfer(rows, at)) continue;
      for (const { bits, word } of USER_DATA_FIELDS) {
        const value = rows.slice(at + word, at + word + bits / 32);
        if (!value.some(Boolean)) continue;
        const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
        insert.run(timestamp, bits, Buffer.from(value.buffer).reverse());
      }
    }
    from = u64At(rows, rows.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp) + 1n;
    done += rows.length / TRANSFER_ROW_WORDS;
    yield { step: 'reading table transfer_row', done, total: transferCount };
  }
}

/**
 * Converts legacy rows (big-endian value, timestamp) to LSM index entries. No checksum covers them,
 * so a wrong value is carried over.
 */
function entriesOf(
  file: CheckedFile,
  table: string,
  { valueWords, entryWords }: LsmIndex,
  rows: readonly (readonly [...Entry, ...unknown[]])[],
): Uint32Array {
  const entries = new Uint32Array(rows.length * entryWords);
  let at = 0;
  for (const [value, timestamp] of rows) {
    if (value.length !== valueWords * WORD_BYTES || timestamp <= 0n) {
      throw file.corrupt(
        table,
        `no row can have the entry ${value.toString('hex')} at ${timestamp}`,
      );
    }
    for (let byte = 0; byte < value.length; byte += WORD_BYTES) {
      entries[at++] = value.readUInt32BE(byte);
    }
    entries[at++] = Number(timestamp >> 32n);
    entries[at++] = Number(timestamp & 0xffff_ffffn);
  }
  return entries;
}

/**
 * Returns a function that appends entries to a new, oldest LSM run of `index`, and throws if they
 * don't ascend strictly.
 */
function appender(
  file: CheckedFile,
  table: string,
  runs: RunWriter,
  index: LsmIndex,
): (entries: Uint32Array) => void {
  const { entryWords, uniqueWords } = index;
  const append = runs.beginOldest(index);
  let last: Uint32Array = new Uint32Array(0);
  return (entries) => {
    const all = concat([last, entries]);
    for (let at = entryWords; at < all.length; at += entryWords) {
      if (compare(all, at - entryWords, all, at, uniqueWords) < 0) continue;
      throw file.corrupt(table, 'its entries are out of order');
    }
    last = all.slice(-entryWords);
    append(entries);
  };
}
