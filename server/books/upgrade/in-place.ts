import { openToWrite } from '../file/connection.ts';
import { convert, needsConversion } from './convert.ts';
import type { Steps } from './steps.ts';

/**
 * Converts the file if it needs that, in one transaction. So a crash or an error at any step leaves
 * the books either as they were, or converted.
 */
export function* convertInPlace(file: string): Steps {
  const database = openToWrite(file);
  try {
    if (!needsConversion(database)) return;
    database.pragma('synchronous = FULL');
    database.exec('BEGIN IMMEDIATE');
    yield* convert(database, 'main');
    yield { step: 'committing', done: 0, total: 0 };
    database.exec('COMMIT');
    yield { step: 'emptying the WAL', done: 0, total: 0 };
    database.pragma('wal_checkpoint(TRUNCATE)');
  } finally {
    database.close();
  }
}
