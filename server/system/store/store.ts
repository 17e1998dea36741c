import { EvenkeelError } from '../../core/error.ts';

/**
 * Where a backup's files are stored, such as a folder or a bucket. Only erasures of transfer notes
 * replace files, so a backup job needs no permission to modify or delete. Paths are separated by
 * `/`. Failures throw `store_failed`.
 */
export interface FileStore {
  /** The location as shown in messages, such as s3://bucket/prefix. */
  readonly name: string;
  /**
   * Lists the paths of all files, or of all below `folder`. Empty if the location doesn't exist.
   */
  list(folder?: string): Promise<string[]>;
  /** Lists the names of the files and folders directly in `folder`, which is '' for the root. */
  names(folder: string): Promise<string[]>;
  /**
   * Reads a file, or returns null if it doesn't exist. Throws `backup_changed` if it exceeds
   * `bytesMax`.
   */
  get(path: string, bytesMax?: number): Promise<Buffer | null>;
  /** Writes a file atomically. It is durable when this resolves. */
  put(path: string, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** Read-only access to a backup's files, by path. */
export type StoreReader = Pick<FileStore, 'get'>;

/** A file store with the extra operations that concurrent writers need. Backups don't use them. */
export interface SharedStore extends FileStore {
  /**
   * Creates a file atomically, or returns false if it exists. Of two concurrent calls only one
   * succeeds.
   */
  create(path: string, bytes: Uint8Array): Promise<boolean>;
  /** Deletes a file. Succeeds if it doesn't exist. */
  remove(path: string): Promise<void>;
}

export function badStore(text: string): EvenkeelError {
  return new EvenkeelError('bad_store', `bad_store: ${text}`);
}

export function tooLarge(file: string, bytesMax: number): EvenkeelError {
  const text = `backup_changed: ${file} has more than ${bytesMax} bytes, the limit for such a file; put the original file back`;
  return new EvenkeelError('backup_changed', text);
}

export function storeFailed(what: string, cause: unknown, todo: string): EvenkeelError {
  const { message, code, name } = cause as Error & { code?: string };
  const text = `store_failed: ${what}: ${message || code || name}; ${todo}`;
  return new EvenkeelError('store_failed', text, { cause });
}
