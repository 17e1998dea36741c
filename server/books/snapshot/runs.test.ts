import { expect, test } from 'vitest';
import {
  type BooksChunk,
  type SnapshotForm,
  type SnapshotOffer,
  SnapshotTable,
} from '../../core/books/snapshot.ts';
import { MadeBooks, newFile, rowsIn, UNIT } from '../testing/made-books.ts';
import { verifyBooks } from '../verify/verify.ts';
import { SnapshotReader } from './reader.ts';
import { packValues, type StoredValue, valuesIn } from './stored-values.ts';
import { SnapshotWriter } from './writer.ts';

const RUNS = 'SELECT * FROM run_block ORDER BY place';
const BLOCKS = 'SELECT * FROM transfer_row ORDER BY timestamp';

/** Commits of these sizes leave runs of several levels, and a merge that is under way. */
function madeBooks(commits = [...Array(8).fill(4_000), 30, 700]) {
  const books = new MadeBooks(40, 'all');
  for (const transfers of commits) books.book(transfers);
  return books;
}

function begin(file: string) {
  return SnapshotWriter.begin({ kind: 'build', file, unit: UNIT, clusterId: 'c', own: null });
}

interface Options {
  partRows?: number;
  form?: SnapshotForm;
  change?: (chunks: Iterable<BooksChunk>, offer: SnapshotOffer) => Iterable<BooksChunk>;
}

/**
 * Transfers the next part of a snapshot, or its final part, and returns the tables of its chunks.
 */
function copyNext(
  source: string,
  copy: SnapshotWriter,
  { partRows = 1e6, form = 'runs', change = (chunks) => chunks }: Options = {},
) {
  const reader = new SnapshotReader(source, copy.has, partRows, form);
  try {
    const tables = new Set();
    for (const chunk of change(reader.chunks(), reader.offer)) {
      tables.add(chunk.table);
      copy.add(chunk);
    }
    if (reader.offer.isPart) copy.keep(reader.offer.state);
    else copy.finish(reader.offer.state);
    return tables;
  } finally {
    reader.close();
  }
}

test('a new replica gets exactly the blocks and runs of its source, even during a compaction', async () => {
  const books = madeBooks();
  const [list] = rowsIn(books.file, 'SELECT list FROM run_list').flat();
  expect(list).toMatch(/"inputs":\[\{/);
  const file = newFile();
  const copy = await begin(file);
  const tables = copyNext(books.file, copy);
  expect(tables).not.toContain(SnapshotTable.transfers);
  expect(tables).not.toContain(SnapshotTable.history);
  copyNext(books.file, copy);
  books.expectSound(file);
  expect(rowsIn(file, RUNS)).toEqual(rowsIn(books.file, RUNS));
  expect(rowsIn(file, BLOCKS)).toEqual(rowsIn(books.file, BLOCKS));
});

test('pinned runs stay unchanged while the source keeps committing, and are compacted afterwards', async () => {
  const books = madeBooks();
  const file = newFile();
  const copy = await begin(file);
  copyNext(books.file, copy, {
    *change(chunks, { runsBelow }) {
      books.writer.runsPinnedBelow = runsBelow!;
      for (const chunk of chunks) {
        for (let i = 0; i < 3; i += 1) books.book(300);
        yield chunk;
      }
    },
  });
  const held = `SELECT count(*) FROM run_segment WHERE run < ${books.writer.runsPinnedBelow}`;
  const before = Number(rowsIn(books.file, held));
  books.writer.runsPinnedBelow = 0;
  books.book(300);
  expect(Number(rowsIn(books.file, held))).toBeLessThan(before);
  expect(copyNext(books.file, copy)).toContain(SnapshotTable.history);
  books.expectSound(file);
  books.expectSound();
});

test('rows without their runs stay over a restart, and the rest may come from another source', async () => {
  const books = madeBooks();
  // A snapshot sent as whole rows results in different blocks and runs.
  const other = await books.copyOver(new MadeBooks(40, 'all').file);
  expect(rowsIn(other, BLOCKS)).not.toEqual(rowsIn(books.file, BLOCKS));
  const file = newFile();
  const first = await begin(file);
  copyNext(books.file, first, { partRows: 1_000 });
  const { transferCount } = first.has;
  first.close();
  const copy = await begin(file);
  expect(copy.has).toMatchObject({ transferCount, lacksRuns: true });
  expect(transferCount).toBeGreaterThanOrEqual(4_000);
  while (copy.has.lacksRuns) copyNext(other, copy, { partRows: 1_000 });
  copyNext(books.file, copy);
  books.expectSound(file);
  expect(rowsIn(file, RUNS)).toEqual(rowsIn(other, RUNS));
});

test('rows without their runs are not completed by a source of the previous release', async () => {
  const books = madeBooks();
  const copy = await begin(newFile());
  copyNext(books.file, copy, { partRows: 1_000 });
  expect(() => copyNext(books.file, copy, { form: 'rows' })).toThrow(/^copy_differs/);
  copy.close();
});

const TABLES = ['transferBlocks', 'runBlocks', 'runSegments'] as const;
const SPOILS = {
  changed: (values: StoredValue[]) => values.at(-1)![1][9]!++,
  lost: (values: StoredValue[]) => values.splice(1, 1),
};

test.for(
  TABLES.flatMap((table) => (['changed', 'lost'] as const).map((how) => [table, how] as const)),
)('nothing is kept if one of the %s is %s in transit', async ([table, how]) => {
  const books = madeBooks([2_000, 900]);
  const copy = await begin(newFile());
  const spoil = (chunk: BooksChunk) => {
    if (chunk.table !== SnapshotTable[table]) return chunk;
    const values = [...valuesIn(chunk.rows)];
    SPOILS[how](values);
    return { ...chunk, rows: packValues(values) };
  };
  const change = (chunks: Iterable<BooksChunk>) => [...chunks].map(spoil);
  expect(() => copyNext(books.file, copy, { change })).toThrow(/copy_differs|is missing/);
  copy.close();
});

test.for([
  ['transfer_row', 'row'],
  ['run_block', 'entries'],
  ['run_segment', 'fences'],
])('a source does not send a corrupt row of %s', ([table, column]) => {
  const damaged = madeBooks([2_000, 900]).damagedBy(`UPDATE ${table}
    SET ${column} = unhex('ffff' || substr(hex(${column}), 5))
    WHERE rowid = (SELECT max(rowid) FROM ${table})`);
  expect(verifyBooks(damaged, () => {}).difference).not.toBe(null);
  const reader = new SnapshotReader(damaged, null, 1e6, 'runs');
  expect(() => [...reader.chunks()]).toThrow(new RegExp(`table ${table}: .* fails its CRC-32`));
  reader.close();
});
