import { CheckedFile } from '../file/checked-file.ts';
import { assertWritable, openToWrite } from '../file/connection.ts';
import { readMeta } from '../file/schema.ts';
import { convert, needsConversion } from '../upgrade/convert.ts';
import type { UpgradeSteps } from '../upgrade/steps.ts';
import { DifferenceError } from '../verify/difference.ts';
import { checkStructure } from '../verify/structure.ts';
import { checkContents } from '../verify/verify.ts';

/**
 * Converts a unit's SQLite file to the current format if necessary, and yields progress. It uses
 * one transaction, so a crash or an error leaves the file either unchanged or fully converted.
 */
export function* convertInPlace(file: string): UpgradeSteps {
  assertWritable(file);
  const database = openToWrite(file);
  try {
    if (!needsConversion(database)) return;
    database.pragma('synchronous = FULL');
    database.exec('BEGIN IMMEDIATE');
    yield* convert(database, 'main');
    yield* verifyConverted(new CheckedFile(file, { open: () => database }));
    yield { step: 'committing', done: 0, total: 0 };
    database.exec('COMMIT');
    yield { step: 'emptying the WAL', done: 0, total: 0 };
    database.pragma('wal_checkpoint(TRUNCATE)');
  } finally {
    database.close();
  }
}

/**
 * Runs the checks of `verify-books` on a converted file before its commit, because the new Merkle
 * trees would otherwise certify any existing corruption.
 */
function* verifyConverted(file: CheckedFile): UpgradeSteps {
  yield { step: 'checking the pages', done: 0, total: 0 };
  try {
    checkStructure(file);
    for (const { done, total } of checkContents(file, readMeta(file.database)))
      yield { step: 'verifying the books', done, total };
  } catch (error) {
    // Contradictory rows may also violate the verifier's own assumptions.
    if (error instanceof TypeError || (error as Error).name === 'InvariantError')
      throw file.corrupt('unknown', (error as Error).message);
    if (!(error instanceof DifferenceError)) throw error;
    const { table, row, expected, found } = error.difference;
    throw file.corrupt(table, `${row}: expected ${expected}, found ${found}`);
  }
}
