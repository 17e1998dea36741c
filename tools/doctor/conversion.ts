import { join } from 'node:path';
import { booksFile } from '../../server/books/file/connection.ts';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { replaceHint } from '../../server/books/storage/convert-at-start.ts';
import { AddedObject } from '../../server/books/upgrade/old-schema.ts';
import { lackOfSpace, planConversion } from '../../server/books/upgrade/plan.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { bareMessage, type DoctorFinding, fail, ok, warn } from './finding.ts';
import { bytesText, durationText } from './forecast.ts';

/**
 * Reports whether the next start will convert the SQLite books to a newer format, and the time and
 * disk space that this takes. An earlier release may still be running on the files.
 */
export function conversionFinding({ dataDir, units, server }: ServerConfig): DoctorFinding {
  const files = Array.from({ length: units }, (_, i) => booksFile(join(dataDir, 'books'), i + 1));
  try {
    const plan = planConversion(files, openUntouched);
    const { books, seconds, neededBytes } = plan;
    if (books.length === 0) return ok('conversion', 'no books need to be converted');
    const shortage = lackOfSpace(plan);
    const text = `the next start converts the books of ${books.length} of ${units} units, which takes about ${durationText(seconds)} and up to ${bytesText(neededBytes)} of disk`;
    const finding =
      shortage === null
        ? ok('conversion', text)
        : fail('conversion', shortage, `free some space, or ${replaceHint(server)}`);
    return { ...finding, seconds };
  } catch (error) {
    // A file that a server is writing may look corrupt to this reader, so that is only a warning.
    // Its schema doesn't change, so an added object is a real failure.
    if (error instanceof EvenkeelError && error.cause instanceof AddedObject)
      return fail('conversion', error.message, `drop what was added, or ${replaceHint(server)}`);
    return warn(
      'conversion',
      bareMessage(error),
      "try again, or run 'evenkeel verify-books' on it",
    );
  }
}
