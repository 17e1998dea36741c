import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import {
  BURNT_ROW_WORDS,
  RuleVersion,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../../ledger/layout.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { addNumbers, openToWrite, prepareFile } from '../file/connection.ts';
import { FORMAT_VERSION, readMeta, upgradeFormat, writeMeta } from '../file/schema.ts';
import { IdReader } from '../read/id-reader.ts';
import { RowReader } from '../read/row-reader.ts';
import { BulkIds, RUN_ENTRIES_MIN } from '../write/bulk-ids.ts';
import { BulkTransfers } from '../write/bulk-transfers.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-runs-'));
const path = join(folder, 'unit.sqlite');
prepareFile(path, 1, 'c');
// The readers are opened while the books have the first format, as those of a running server are.
const file = new CheckedFile(path);
const [ids, rows] = [new IdReader(file), new RowReader(file)];
rows.lookUp(new Uint32Array(4));
const database = openToWrite(path);
addNumbers(database);
const meta = readMeta(database);
const formatVersion = upgradeFormat(database, meta.formatVersion, RuleVersion.last);
writeMeta(database, { ...meta, formatVersion });
const [bulkIds, bulkRows] = [new BulkIds(database), new BulkTransfers(database)];

/** Maps each id that was booked to the timestamp of its row. */
const booked = new Map<bigint, bigint>();
/** No timestamp is used twice, for the readers count on it that a row never changes. */
let timestamp = 2n ** 60n;

function empty(): void {
  database.exec('DELETE FROM transfer_row; DELETE FROM transfer_id; DELETE FROM transfer_id_run');
  booked.clear();
}
beforeEach(empty);
afterEach(() => database.inTransaction && database.exec('ROLLBACK'));
afterAll(() => {
  file.database.close();
  database.close();
  rmSync(folder, { recursive: true });
});

function rowsOf(all: readonly bigint[], rowWords: number): BigUint64Array<ArrayBuffer> {
  const halves = new BigUint64Array((all.length * rowWords) / 2);
  for (const [i, id] of all.entries()) halves.set([id, id >> 64n], (i * rowWords) / 2);
  return halves;
}

const wordsOf = (all: readonly bigint[], rowWords = 4) =>
  new Uint32Array(rowsOf(all, rowWords).buffer);

function book(all: readonly bigint[]): void {
  const halves = rowsOf(all, TRANSFER_ROW_WORDS);
  for (const [i, id] of all.entries()) {
    halves[(i * TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp) / 2] = ++timestamp;
    booked.set(id, timestamp);
  }
  database.exec('BEGIN');
  bulkIds.insert(new Uint32Array(halves.buffer), FORMAT_VERSION);
  bulkRows.insert(new Uint32Array(halves.buffer), FORMAT_VERSION);
  database.exec('COMMIT');
}

const burn = (id: bigint) => bulkIds.insertBurnt(wordsOf([id], BURNT_ROW_WORDS), FORMAT_VERSION);
const countOf = (table: string) => database.prepare(`SELECT count(*) FROM ${table}`).pluck().get();
const steps = (first: bigint, length: number, step = 1n): bigint[] =>
  Array.from({ length }, (_, i) => first + BigInt(i) * step);
const timestampOf = (row: unknown) =>
  row === null ? null : new BigUint64Array((row as Uint32Array).buffer).at(-1);

const stretch = fc
  .tuple(
    fc.constantFrom(1n, 2n ** 32n - 99n, 2n ** 64n - 99n, 2n ** 127n),
    fc.bigInt(0n, 900n),
    fc.constantFrom(1, 5, RUN_ENTRIES_MIN - 1, RUN_ENTRIES_MIN, 168, 400),
    fc.constantFrom(1n, 3n, 50n),
  )
  .map(([base, offset, length, step]) => steps(base + offset, length, step));

test('each id leads to its row, and all come in order, however commits overlap', () => {
  const commits = fc.array(fc.array(stretch, { maxLength: 4 }), { maxLength: 5 });
  const property = fc.property(commits, fc.integer({ min: 20, max: 300 }), (all, limit) => {
    empty();
    for (const commit of all) book([...new Set(commit.flat())].filter((id) => !booked.has(id)));
    const asked = [...booked.keys()].flatMap((id) => [id + 1n, id]);
    const found = rows.lookUp(wordsOf(asked)).map(timestampOf);
    expect(found.join()).toBe(asked.map((id) => booked.get(id)).join());
    const ascending = [...booked.keys()].sort((a, b) => (a < b ? -1 : 1));
    expect(ids.greatest()).toEqual(wordsOf([ascending.at(-1) ?? 0n]));
    for (let from = 0; from <= ascending.length; from += limit) {
      const after = from === 0 ? null : wordsOf([ascending[from - 1]!]);
      expect(ids.after(after, limit).join()).toBe(
        wordsOf(ascending.slice(from, from + limit)).join(),
      );
    }
  });
  fc.assert(property, { numRuns: 40 });
});

test('ids in time order take a row for many, also if a client is late with them', () => {
  book(steps(1_000n, 1_000, 2n));
  book([...steps(3_000n, 1_000), ...steps(1_001n, 1_000, 2n)]);
  expect(countOf('transfer_id')).toBe(0);
  expect(countOf('transfer_id_run')).toBe(18);
});

test.each([
  ['in a run comes alone', steps(10n, 50), [20n]],
  ['in a run comes in another', steps(10n, 50, 2n), [20n, ...steps(11n, 40, 2n)]],
  ['that ends a run begins another', steps(10n, 50), steps(59n, 50)],
  ['that stands alone comes in a run', [20n], steps(10n, 50)],
  ['comes twice in one run', [], [20n, ...steps(10n, 50)]],
])('an id %s is refused', (_, first, second) => {
  book(first);
  expect(() => book(second)).toThrow('in the books already');
});

test('an id is not both burnt and in a run', () => {
  book(steps(10n, 50));
  expect(() => burn(20n)).toThrow('in the books already');
  burn(100n);
  expect(() => book(steps(90n, 50))).toThrow('in the books already');
});

test('runs count within the commit that brings their format', () => {
  database.exec(`BEGIN; UPDATE meta SET format_version = ${meta.formatVersion}`);
  const upgrading = new BulkIds(database);
  const transfers = wordsOf(steps(10n, 50), TRANSFER_ROW_WORDS);
  transfers[TransferRowWord.rowTimestamp] = 1;
  upgrading.insert(transfers, FORMAT_VERSION);
  const burnt = wordsOf([10n], BURNT_ROW_WORDS);
  expect(() => upgrading.insertBurnt(burnt, FORMAT_VERSION)).toThrow('in the books already');
});

test.each([
  "entries = CAST(substr(entries, 1, 30) || x'07' || substr(entries, 32) AS BLOB)",
  'entries = substr(entries, 25)',
  "entries = x''",
  "last_id = x'000000000000000000000000000000ff'",
])('a look-up names a damaged run, and never takes the id for new: %s', (damage) => {
  book(steps(10n, 50));
  database.exec(`UPDATE transfer_id_run SET ${damage}`);
  expect(() => rows.lookUp(wordsOf([20n]))).toThrow(/transfer_id_run: .* fails its CRC-32/);
});
