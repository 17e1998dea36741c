import { closeSync, existsSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import Sqlite from 'better-sqlite3';
import { booksFile, isLocked } from '../../server/books/file/connection.ts';
import { assertIdentity, type BooksMeta, hasSchema } from '../../server/books/file/schema.ts';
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

/**
 * Options for opening a stopped server's log. It is never flushed, so the segment size has no
 * effect.
 */
const LOG_OPTIONS = { segmentBytes: 64 << 20, cacheBytes: 4 << 20 };

/**
 * Read-only access to a stopped server's Raft log and SQLite databases. No byte of its data folder
 * changes.
 */
export class StoppedFolder {
  readonly path: string;
  readonly identity: LogIdentity;
  /** The server's write-ahead log. Appends stay in memory, and it must not be flushed. */
  readonly log: Log;
  readonly #disk: ReadOnlyDisk;
  readonly #books = new Map<number, Books>();
  readonly #release: () => void;

  /**
   * Opens a data folder with a shared lock, so that no server can start on it until `close`. Throws
   * `data_folder_missing`, `server_running`, and the errors of `Log.open`.
   */
  static open(folder: string): StoppedFolder {
    const path = resolve(folder);
    const identity = identityIn(path);
    return new StoppedFolder(path, identity, shareLock(path));
  }

  /**
   * Opens the log. The caller must hold the folder's lock, and `close` calls `release` to free it.
   */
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

  /**
   * Returns a unit's SQLite database (books), read-only, or null if the folder has none for that
   * unit.
   */
  booksOf(unit: number): Books | null {
    const cached = this.#books.get(unit);
    if (cached !== undefined) return cached;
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
        allocateRows: (words) => new Uint32Array(words),
        commit: refuseWrite,
        sync: refuseWrite,
        install: refuseWrite,
        scrub: refuseWrite,
        archive: refuseWrite,
        holdRuns: refuseWrite,
        recordCheck: (corruption) => ({ endedMs: 0, corruption }),
        foundCorrupt: () => {},
        isLocked: () => false,
        close: () => {},
        closed: Promise.resolve(),
      },
    );
    this.#books.set(unit, books);
    return books;
  }

  /**
   * Releases the shared lock but keeps the files open, so that the caller can lock the folder
   * exclusively and continue reading.
   */
  unlock(): void {
    this.#release();
  }

  /** Closes the files and releases the lock. Idempotent. */
  close(): void {
    for (const books of this.#books.values()) books.close();
    this.#disk.close();
    this.#release();
  }
}

/**
 * Returns the cluster, server and zone that a data folder belongs to. Throws `data_folder_missing`
 * unless a server has run on it.
 */
export function identityIn(folder: string): LogIdentity {
  const identity = identityOf(folder);
  if (identity !== null) return identity;
  const text = `data_folder_missing: ${folder} is not the data folder of a server; check the path and the mount`;
  throw new EvenkeelError('data_folder_missing', text);
}

export function booksFileOf(folder: string, unit: number): string {
  return booksFile(join(folder, 'books'), unit);
}

/**
 * Reads the metadata row of a unit's SQLite books. Returns null if the folder has no books for that
 * unit.
 */
export function metaOf(folder: string, unit: number): BooksMeta | null {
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

/**
 * Takes a shared SQLite lock on a data folder's lock file, and returns the function that releases
 * it. It keeps servers out as an exclusive lock would, but creates no journal file.
 */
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
    return this.#file(name)?.rawBytes ?? 0;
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
