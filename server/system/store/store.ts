import { EvenkeelError } from '../../core/error.ts';

/**
 * The place of a backup. Only erasures replace files, so whoever makes backups needs no right to
 * change or delete one. Paths have `/` between their parts. Failures are `store_failed`.
 */
export interface Store {
  /** People know the place by this name. */
  readonly name: string;
  /** Lists the paths of all files, or of all below a folder. A place that is not there has none. */
  list(folder?: string): Promise<string[]>;
  /** Gives the names of all files and folders right within a folder. The place itself is ''. */
  names(folder: string): Promise<string[]>;
  /** Gives null if there is no such file. Throws `backup_changed` instead of reading beyond `bytesMax`. */
  get(path: string, bytesMax?: number): Promise<Buffer | null>;
  /** The file is durable when this resolves, and nobody ever sees a part of it. */
  put(path: string, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** Reading a cut takes no more than this. */
export type Files = Pick<Store, 'get'>;

/** A place that several writers share, and that others read meanwhile. Backups need none of this. */
export interface SharedStore extends Store {
  /** Does as `put` if there is no such file, and else gives false. Of two at once only one wins. */
  create(path: string, bytes: Uint8Array): Promise<boolean>;
  /** A file that is not there is no failure. */
  remove(path: string): Promise<void>;
}

export function badStore(text: string): EvenkeelError {
  return new EvenkeelError('bad_store', `bad_store: ${text}`);
}

export function tooLarge(file: string, bytesMax: number): EvenkeelError {
  const text = `backup_changed: ${file} has more than ${bytesMax} bytes, the limit for such a file; put the right one back`;
  return new EvenkeelError('backup_changed', text);
}

export function storeFailed(what: string, cause: unknown, todo: string): EvenkeelError {
  const { message, code, name } = cause as Error & { code?: string };
  const text = `store_failed: ${what}: ${message || code || name}; ${todo}`;
  return new EvenkeelError('store_failed', text, { cause });
}
