/**
 * Error codes that indicate corruption. Our SQL is fixed, so a statement that SQLite refuses has
 * met a corrupt schema or row. SQLITE_READONLY counts because a flipped header bit causes it, and
 * file permissions are checked before opening.
 */
const CORRUPT =
  /^(books_rotten|copy_differs|SQLITE_(CORRUPT|NOTADB|IOERR_((SHORT_)?READ|CORRUPTFS)|ERROR|CONSTRAINT|MISMATCH|TOOBIG|READONLY$))/;

/**
 * Whether an error from accessing a unit's SQLite file means that the file is corrupt. False for
 * other causes, such as a lock or a lack of memory.
 */
export function isCorruption(error: Error): boolean {
  if (error.name === 'BooksCorruption')
    return error.cause === undefined || isCorruption(error.cause as Error);
  return CORRUPT.test(String((error as { code?: unknown }).code));
}
