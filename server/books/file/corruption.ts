/**
 * Our SQL is fixed, so a statement that SQLite refuses has met a corrupt schema or row. A flipped bit
 * in the header makes a file read-only, whereas missing rights stop at `assertWritable`.
 */
const CORRUPT =
  /^(books_rotten|copy_differs|SQLITE_(CORRUPT|NOTADB|IOERR_((SHORT_)?READ|CORRUPTFS)|ERROR|CONSTRAINT|MISMATCH|TOOBIG|READONLY$))/;

/** False if an error of reading the books says nothing about them, as a lock or a lack of memory. */
export function isCorruption(error: Error): boolean {
  if (error.name === 'BooksDamage')
    return error.cause === undefined || isCorruption(error.cause as Error);
  return CORRUPT.test(String((error as { code?: unknown }).code));
}
