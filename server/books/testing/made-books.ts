import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished } from 'vitest';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { concat } from '../../core/words.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { closing } from '../file/closing.ts';
import { openToRead, prepareFile } from '../file/connection.ts';
import { readAccounts } from '../read/image-reader.ts';
import { SnapshotReader } from '../snapshot/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { verifyBooks } from '../verify/verify.ts';
import { BooksWriter } from '../write/writer.ts';
import { bless } from './bless.ts';

export const UNIT = 2;

/** Gives a path in a folder that is removed after the test. */
export function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-made-books-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, 'unit.sqlite');
}

/** Books on disk for one test. The same calls give the same books. */
export class MadeBooks {
  readonly file = newFile();
  readonly maker: WriteBatchMaker;
  writer: BooksWriter;

  constructor(accounts: number, mix: 'plain' | 'all' = 'plain') {
    this.maker = new WriteBatchMaker(UNIT, { seed: 5, mix });
    prepareFile(this.file, UNIT, 'c');
    this.writer = new BooksWriter(this.file, UNIT);
    onTestFinished(() => this.writer.close());
    this.book(0, accounts);
  }

  book(transfers: number, accounts: number = 0): void {
    this.writer.commit(this.maker.next({ accounts, transfers }));
  }

  reopen(): void {
    this.writer.close();
    this.writer = new BooksWriter(this.file, UNIT);
  }

  /**
   * Returns the path of a copy of the file that `sql` has changed before its Merkle trees were
   * built, so that they don't reveal the change.
   */
  damagedBy(sql: string): string {
    this.writer.close();
    const damaged = newFile();
    copyFileSync(this.file, damaged);
    bless(new Sqlite(damaged).exec(sql)).close();
    return damaged;
  }

  /**
   * Transfers a snapshot of these books to a replica that starts from the file `own`, and returns
   * the new file's path.
   */
  async copyOver(own: string): Promise<string> {
    const file = newFile();
    const copy = await SnapshotWriter.begin({
      kind: 'build',
      file,
      unit: UNIT,
      clusterId: 'c',
      own,
    });
    const reader = new SnapshotReader(this.file, copy.has, null);
    for (const chunk of reader.chunks()) copy.add(chunk);
    copy.finish(reader.offer.state);
    return file;
  }

  expectSound(file: string = this.file): void {
    const [found, expected] = [accountsIn(file), this.maker.accountRows()];
    expect(Buffer.from(found.buffer).equals(Buffer.from(expected.buffer))).toBe(true);
    expect(verifyBooks(file, () => {}).difference).toBe(null);
  }
}

export function rowsIn(file: string, sql: string): unknown[][] {
  const rows = closing(openToRead(file), (books) => books.prepare(sql).raw().safeIntegers().all());
  return rows as unknown[][];
}

/** Gives the ACCOUNT rows that a start would load. */
export function accountsIn(file: string): Uint32Array {
  const opened = new CheckedFile(file);
  return closing(opened.database, () => concat([...readAccounts(opened, () => {})]));
}
