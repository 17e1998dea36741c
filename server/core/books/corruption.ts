import { EvenkeelError } from '../error.ts';

const CORRUPT = 'books_rotten';

/** `Books.corruption` begins like this if the books are well-formed, but wrong. They are never loaded again. */
export const DIFFERS = 'this replica differs from the others';

export function corruptBooks(text: string, cause?: unknown): EvenkeelError {
  return new EvenkeelError(CORRUPT, text, { cause });
}

/** Reads and commits of `Books` fail with such an error when they meet damage. */
export function isCorruptBooks(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && error.code === CORRUPT;
}
