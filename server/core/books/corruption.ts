import { EvenkeelError } from '../error.ts';

const CORRUPT = 'books_rotten';

/**
 * Prefix of `Books.corruption` for books that are well-formed but disagree with the other replicas.
 * Such books are never loaded again.
 */
export const REPLICA_DIFFERS = 'this replica differs from the others';

export function corruptBooks(text: string, cause?: unknown): EvenkeelError {
  return new EvenkeelError(CORRUPT, text, { cause });
}

/** Whether `error` is the one that reads and commits of `Books` fail with on corrupt data. */
export function isCorruptBooks(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && error.code === CORRUPT;
}
