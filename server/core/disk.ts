import { EvenkeelError } from './error.ts';

/**
 * A disk holds the files of one server's log in one flat folder. The log uses this interface alone,
 * so that the simulator can tear, lose and corrupt files under the very same code.
 *
 * Reads answer at once. Writes and syncs of one file complete later, in the order of their calls.
 * Data is durable only once a sync that was called after its write completed has completed.
 */
export interface Disk {
  /** The names are sorted. */
  list(): string[];
  /** The size is 0 if there is no such file. */
  size(name: string): number;
  /**
   * The result has up to `length` bytes from `offset`, fewer at the end of the file. The caller
   * owns the array, which starts at a multiple of 8 bytes in its buffer. An unreadable sector (EIO)
   * throws a DiskError.
   */
  read(name: string, offset: number, length: number): Uint8Array;
  /**
   * Writes all chunks one after the other from `offset` and extends the file if needed; a gap reads
   * as zeros. The chunks must not change until `done` is called.
   */
  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void;
  /** Makes every completed write of the file durable, with the file's size and name. */
  sync(name: string, done: DiskDone): void;
  /** Does the writes in their order, and syncs the file if all went well. There must be one. */
  writeAndSync(name: string, writes: readonly DiskWrite[], done: DiskDone): void;
  /** The file is durably gone when `done` is called. */
  remove(name: string, done: DiskDone): void;
  /**
   * Hints that a segment is full, so that the disk may keep it in less room. All other operations
   * go on to work as if it had not.
   */
  compress?(name: string): void;
  /** The free space is shared with other programs on the same disk. */
  freeBytes(): number;
}

export interface DiskWrite {
  readonly offset: number;
  readonly chunks: readonly Uint8Array[];
}

/**
 * `error` is null on success. After a failed write or sync the process must stop. The disk never
 * calls this before the operation itself has returned.
 */
export type DiskDone = (error: Error | null) => void;

/** The disk refused an operation; the error's code is `disk_failed`. */
export class DiskError extends EvenkeelError {
  constructor(operation: string, name: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super('disk_failed', `disk_failed: ${operation} of ${name}: ${reason}`, { cause });
    this.name = 'DiskError';
  }
}
