import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { generateBook } from '../../../tools/migrate/generate/generate.ts';

const REAL_BOOK = fileURLToPath(
  new URL('../../../../shared/data/berka-1993-1994.csv.gz', import.meta.url),
);

/**
 * Writes January 1994 of the real bank's book into the folder, and gives the file. Where
 * that book is missing it says so, and writes a generated one of about that size.
 */
export function writeMonthOfBook(folder: string): string {
  const file = join(folder, 'month.csv');
  if (existsSync(REAL_BOOK)) {
    const [header, ...rows] = gunzipSync(readFileSync(REAL_BOOK)).toString().split('\n');
    writeFileSync(
      file,
      [header, ...rows.filter((row) => row.includes(',1994-01-')), ''].join('\n'),
    );
  } else {
    console.warn(`no real book at ${REAL_BOOK}: a generated book is used in its place`);
    writeFileSync(file, [...generateBook({ seed: 9, rows: 8_000, accounts: 1_000 })].join(''));
  }
  return file;
}
