import { EvenkeelError } from './error.ts';

/**
 * The file system as a server's write-ahead log sees it: one flat folder. The log does no other
 * I/O, so the simulator can tear, lose and corrupt files under the production code.
 *
 * Reads are synchronous. Writes and syncs of one file complete asynchronously, in call order. Data
 * is durable only when a sync completes that was called after the write completed.
 */
export interface Disk {
  /** Returns the names of all files, sorted. */
  list(): string[];
  /** Returns the file's size in bytes, or 0 if it doesn't exist. */
  size(name: string): number;
  /**
   * Returns up to `length` bytes from `offset`, fewer at the end of the file. The caller owns the
   * array, which is 8-byte aligned. Throws DiskError for an unreadable sector (EIO).
   */
  read(name: string, offset: number, length: number): Uint8Array;
  /**
   * Writes all chunks one after the other from `offset` and extends the file if needed; a gap reads
   * as zeros. The chunks must not change until `done` is called.
   */
  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void;
  /** Makes every completed write of the file durable, with the file's size and name. */
  sync(name: string, done: DiskDone): void;
  /**
   * Performs the writes in order, then syncs the file if all succeeded. `writes` must not be empty.
   */
  writeAndSync(name: string, writes: readonly DiskWrite[], done: DiskDone): void;
  /** Deletes the file. The deletion is durable when `done` is called. */
  remove(name: string, done: DiskDone): void;
  /**
   * Hints that a log segment is full, so that the disk may compress it. Compression is transparent
   * to all other operations.
   */
  compress?(name: string): void;
  /** Returns the free space of the file system, which other programs may use up too. */
  freeBytes(): number;
}

export interface DiskWrite {
  readonly offset: number;
  readonly chunks: readonly Uint8Array[];
}

/**
 * Completion callback of a disk operation, never called synchronously. `error` is null on success.
 * After a failed write or sync the process must stop.
 */
export type DiskDone = (error: Error | null) => void;

/** A failed disk operation, with the code `disk_failed`. */
export class DiskError extends EvenkeelError {
  constructor(operation: string, name: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super('disk_failed', `disk_failed: ${operation} of ${name}: ${reason}`, { cause });
    this.name = 'DiskError';
  }
}
