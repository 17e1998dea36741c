import { closeSync, existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import Sqlite from 'better-sqlite3';
import { booksFile, isLocked } from '../../server/books/file/connection.ts';
import { assertIdentity, hasSchema, type Meta } from '../../server/books/file/schema.ts';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { BooksReader } from '../../server/books/read/reader.ts';
import { SqliteBooks } from '../../server/books/storage/sqlite-books.ts';
import { converting } from '../../server/books/upgrade/convert.ts';
import { readAnyMeta } from '../../server/books/upgrade/old-schema.ts';
import type { Books } from '../../server/core/books/books.ts';
import { type Disk, DiskError } from '../../server/core/disk.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { Log, type LogIdentity } from '../../server/core/log/log.ts';
import { identityOf, LOCK_FILE } from '../../server/system/files/data-folder.ts';
import { isDraft, OpenFile } from '../../server/system/files/open-file.ts';

/** Nothing is flushed, so the size of new segments has no effect. */
const LOG_OPTIONS = { segmentBytes: 64 << 20, cacheBytes: 4 << 20 };

/** The log and the books of a stopped server. Reading them changes no byte of the folder. */
export class StoppedFolder {
  readonly path: string;
  readonly identity: LogIdentity;
  /** What is appended stays in memory. The log must not be flushed. */
  readonly log: Log;
  readonly #disk: ReadOnlyDisk;
  readonly #books = new Map<number, Books>();
  readonly #release: () => void;

  /**
   * No server can start on the folder until `close`. Throws `data_folder_missing`,
   * `server_running`, and what `Log.open` throws.
   */
  static open(folder: string): StoppedFolder {
    const path = resolve(folder);
    const identity = identityIn(path);
    return new StoppedFolder(path, identity, shareLock(path));
  }

  /** The caller holds the folder's lock, which `close` releases. */
  constructor(path: string, identity: LogIdentity, release: () => void) {
    this.path = path;
    this.identity = identity;
    this.#release = release;
    this.#disk = new ReadOnlyDisk(join(path, 'log'));
    try {
      this.log = Log.open(this.#disk, identity, LOG_OPTIONS);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Gives null if the folder has no books of this unit. They refuse commits. */
  booksOf(unit: number): Books | null {
    const known = this.#books.get(unit);
    if (known !== undefined) return known;
    const meta = metaOf(this.path, unit);
    if (meta === null) return null;
    const [file, { clusterId }] = [booksFileOf(this.path, unit), this.identity];
    assertIdentity(meta, file, unit, clusterId);
    const books = new SqliteBooks(
      unit,
      clusterId,
      file,
      () => new BooksReader(file, converting(openUntouched)),
      {
        roomForRows: (words) => new Uint32Array(words),
        commit: refuseWrite,
        sync: refuseWrite,
        install: refuseWrite,
        scrub: refuseWrite,
        archive: refuseWrite,
        holdRuns: refuseWrite,
        noteCheck: (corruption) => ({ endedMs: 0, corruption }),
        foundCorrupt: () => {},
        isLocked: () => false,
        close: () => {},
        closed: Promise.resolve(),
      },
    );
    this.#books.set(unit, books);
    return books;
  }

  /** Lets the caller take the folder for itself, and go on reading. */
  unlock(): void {
    this.#release();
  }

  /** This may be called twice. */
  close(): void {
    for (const books of this.#books.values()) books.close();
    this.#disk.close();
    this.#release();
  }
}

/** Throws `data_folder_missing` unless a server has run on this folder. */
export function identityIn(folder: string): LogIdentity {
  const identity = identityOf(folder);
  if (identity !== null) return identity;
  const text = `data_folder_missing: ${folder} is not the data folder of a server; check the path and the mount`;
  throw new EvenkeelError('data_folder_missing', text);
}

export function booksFileOf(folder: string, unit: number): string {
  return booksFile(join(folder, 'books'), unit);
}

/** Gives null if the folder has no books of this unit. */
export function metaOf(folder: string, unit: number): Meta | null {
  const file = booksFileOf(folder, unit);
  if (!existsSync(file)) return null;
  const database = openUntouched(file);
  try {
    return hasSchema(database) ? readAnyMeta(database) : null;
  } finally {
    database.close();
  }
}

export function serverRunning(folder: string, cause: unknown): EvenkeelError {
  const text = `server_running: a server or another command is using ${folder}; stop it, as with 'systemctl stop evenkeel', and try again`;
  return new EvenkeelError('server_running', text, { cause });
}

/** A server's exclusive lock would create a journal. A reader's lock excludes it just as well. */
function shareLock(folder: string): () => void {
  const file = join(folder, LOCK_FILE);
  if (!existsSync(file)) return () => {};
  const lock = new Sqlite(file, { readonly: true, timeout: 0 });
  try {
    lock.exec('BEGIN');
    lock.prepare('SELECT count(*) FROM sqlite_schema').get();
    return () => lock.close();
  } catch (error) {
    lock.close();
    throw isLocked(error) ? serverRunning(folder, error) : error;
  }
}

function refuseWrite(): never {
  throw new Error('the files of a stopped server are only read');
}

class ReadOnlyDisk implements Disk {
  readonly write = refuseWrite;
  readonly sync = refuseWrite;
  readonly writeAndSync = refuseWrite;
  readonly remove = refuseWrite;
  readonly #folder: string;
  readonly #files = new Map<string, OpenFile>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  list(): string[] {
    const names = existsSync(this.#folder) ? readdirSync(this.#folder) : [];
    return names.filter((name) => !isDraft(name)).sort();
  }

  size(name: string): number {
    return this.#file(name)?.plainBytes ?? 0;
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const file = this.#file(name);
    try {
      return file?.read(offset, length) ?? new Uint8Array(0);
    } catch (error) {
      throw new DiskError('read', name, error);
    }
  }

  freeBytes(): number {
    return 0;
  }

  close(): void {
    for (const { fd } of this.#files.values()) closeSync(fd);
    this.#files.clear();
  }

  #file(name: string): OpenFile | undefined {
    const path = join(this.#folder, name);
    if (!this.#files.has(name) && existsSync(path)) this.#files.set(name, new OpenFile(path, 'r'));
    return this.#files.get(name);
  }
}
