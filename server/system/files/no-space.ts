import { EvenkeelError } from '../../core/error.ts';

/** Pause before a write that found the disk full is tried again. */
export const NO_SPACE_RETRY_MS = 1_000;

/**
 * Whether a write or an SQLite transaction was refused for lack of space, and can be tried again.
 * A failed sync never counts: the kernel may have dropped the data, and a second sync would succeed.
 */
export function isOutOfSpace(error: unknown): boolean {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: string };
  if (code === 'SQLITE_FULL' || code === 'SQLITE_IOERR_SHMSIZE') return true;
  // Only the message crosses from the flush thread.
  return /^ENOSPC: .*, write/.test(message ?? '');
}

/**
 * Rewords an error that ends a server as `disk_full`, if it or one of its causes is a lack of space.
 * Other errors are returned unchanged.
 */
export function asDiskFull(error: Error): Error {
  if (error.message.startsWith('disk_full') || !isCausedByFullDisk(error)) return error;
  const cause = error.message.replace(/^[a-z_]+: /, '').split('; ')[0];
  const text = `disk_full: ${cause}; enlarge the disk or delete files outside the data directory, and start the server again`;
  return new EvenkeelError('disk_full', text, { cause: error });
}

function isCausedByFullDisk(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const isNamed = /\b(ENOSPC|SQLITE_FULL): /.test(error.message);
  return isNamed || isOutOfSpace(error) || isCausedByFullDisk(error.cause);
}
