import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import { crc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { asEntryWords } from '../../../ledger/entry.ts';
import {
  createTransfersSubBatch,
  EntryBuilder,
  eraseNotesSubBatch,
} from '../../../ledger/entry-builder.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { ERASURE_WORDS } from '../../../ledger/note.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { unpackNotes } from '../../../ledger/testing/notes.ts';
import { packTransfers, putWords, transferOf } from '../../../ledger/testing/records.ts';
import type { BooksChunk, SnapshotOffer } from '../../core/books/snapshot.ts';
import { openToRead, prepareFile } from '../file/connection.ts';
import { openUntouched } from '../file/untouched.ts';
import { BooksReader } from '../read/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { convertInPlace } from '../storage/convert-in-place.ts';
import { Replica } from '../testing/aging-unit.ts';
import { answersOf } from '../testing/answers.ts';
import { newFile, rowsIn } from '../testing/made-books.ts';
import { OLD_BOOKS, oldBooks, stored } from '../testing/old-books.ts';
import { verifyBooks } from '../verify/verify.ts';
import { converting, needsConversion } from './convert.ts';

const CHILD = fileURLToPath(new URL('../testing/converting-child.ts', import.meta.url));

function expectAnswers(file: string, name: string, open = openToRead): void {
  const reader = new BooksReader(file, open);
  const answers = Object.entries(answersOf(reader)).map(([kind, text]) => [kind, crc32(text)]);
  reader.close();
  expect(Object.fromEntries(answers)).toEqual(OLD_BOOKS[name]);
}

function expectConverted(file: string, name: string): void {
  expect(isOld(file)).toBe(false);
  expect(verifyBooks(file, () => {}).difference).toBe(null);
  expectAnswers(file, name);
}

function isOld(file: string): boolean {
  const database = openToRead(file);
  try {
    return needsConversion(database);
  } finally {
    database.close();
  }
}

function converted(name: string): string {
  const file = oldBooks(name);
  Array.from(convertInPlace(file));
  return file;
}

/** Gives the content of all files in the folder of these books. */
function bytesBeside(file: string): Buffer {
  const folder = dirname(file);
  return Buffer.concat(readdirSync(folder).map((name) => readFileSync(`${folder}/${name}`)));
}

describe.each(Object.keys(OLD_BOOKS))('the stored books %s', (name) => {
  test('are refused as they are, and read as before once they are converted', () => {
    const file = oldBooks(name);
    const views = () =>
      ['account', 'transfer', 'pending', 'expiry'].map((view) =>
        rowsIn(file, `SELECT * FROM ${view}`).map(String).sort(),
      );
    const before = views();
    expect(() => prepareFile(file, 1, 'c')).toThrow(
      expect.objectContaining({ code: 'books_foreign' }),
    );
    expect(Array.from(convertInPlace(file))).not.toEqual([]);
    prepareFile(file, 1, 'c');
    expectConverted(file, name);
    expect(views()).toEqual(before);
    expect(Array.from(convertInPlace(file))).toEqual([]);
  });

  test('are read and verified without a change', () => {
    const file = oldBooks(name);
    const before = readFileSync(file);
    expectAnswers(file, name, converting(openUntouched));
    expect(readdirSync(dirname(file))).toEqual([basename(file)]);
    expect(verifyBooks(file, () => {}).difference).toBe(null);
    expect(readFileSync(file).equals(before)).toBe(true);
  });
});

test.each(['13-changes', '16-pruning'])(
  'kill -9 at any step leaves %s old or converted',
  (name) => {
    const steps = Array.from(convertInPlace(oldBooks(name)), ({ step }) => step);
    for (const [i, step] of steps.entries()) {
      const file = oldBooks(name);
      expect(spawnSync(process.execPath, [CHILD, file, `${i}`]).signal, step).toBe('SIGKILL');
      expect(isOld(file), step).toBe(i <= steps.indexOf('committing'));
      expectAnswers(file, name, converting(openUntouched));
      Array.from(convertInPlace(file));
      expectConverted(file, name);
    }
  },
);

describe('converted books keep working', () => {
  function apply(replica: Replica, subBatch: Uint32Array): number[] {
    const builder = new EntryBuilder();
    builder.add(subBatch);
    const time = replica.machine.lastTimestamp + 10n ** 9n;
    return replica.apply(asEntryWords(builder.finish(time, RuleVersion.last)));
  }

  test('with pruning that had begun', () => {
    const replica = new Replica(0, converted('16-pruning'));
    expect(replica.prune()).toBe(true);
    expectConverted(replica.file, '16-pruned');
  });

  test('with merges of their oldest runs, and book no old id again', () => {
    const replica = new Replica(0, converted('16'));
    const send = (ids: bigint[]): number[] => {
      const fields = { debit: 1n, credit: 2n, amount: 1_000n, userData32: 1 };
      const transfers = packTransfers(ids.map((id) => transferOf({ id, ...fields })));
      return apply(replica, createTransfersSubBatch(transfers, ids.length));
    };
    const old = rowsIn(replica.file, 'SELECT id FROM transfer').map(([id]) =>
      BigInt(`0x${id as string}`),
    );
    for (let i = 0; i < 20; i += 1) {
      const ids = Array.from({ length: 100 }, (_, n) => BigInt(10_000 + 100 * i + n));
      expect(new Set(send(ids))).toEqual(new Set([TransferStatus.created]));
    }
    expect(send(old)).not.toContain(TransferStatus.created);
    expect(verifyBooks(replica.file, () => {}).difference).toBe(null);
  });

  test('with erasures, which leave no note in any file', () => {
    const replica = new Replica(0, converted('16'));
    const notes = unpackNotes(replica.reader.notes.between(0, 1e9, 1e9));
    const items = new Uint32Array(notes.length * ERASURE_WORDS);
    for (const [i, { id, timestamp }] of notes.entries()) {
      putWords(items, i * ERASURE_WORDS, 4, id);
      putWords(items, i * ERASURE_WORDS + 4, 2, timestamp);
    }
    expect(bytesBeside(replica.file).includes('<note ')).toBe(true);
    apply(replica, eraseNotesSubBatch(items));
    expect(replica.writer.emptyWal()).toBe(true);
    expect(bytesBeside(replica.file).includes('<note ')).toBe(false);
  });
});

test('a snapshot that release 0.3.0 has sent from old rows needs no conversion', async () => {
  const parts = deserialize(stored('16.snapshot.br')) as {
    offer: SnapshotOffer;
    chunks: BooksChunk[];
  }[];
  const file = newFile();
  const copy = await SnapshotWriter.begin({
    kind: 'build',
    file,
    unit: 1,
    clusterId: 'c',
    own: null,
  });
  for (const { offer, chunks } of parts) {
    for (const { table, rows } of chunks) copy.add({ table, rows: rows.slice() });
    if (offer.isPart) copy.keep(offer.state);
    else copy.finish(offer.state);
  }
  expectConverted(file, '16');
});
