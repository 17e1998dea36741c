import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { type Difference, type Verified, verifyBooks } from '../../server/books/verify/verify.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { exitWith } from '../exit-with.ts';

interface Flags {
  readonly json: boolean;
}

const STEPS = {
  structure: 'structure of the file',
  conversion: 'temporary conversion of older books',
  accounts: 'accounts',
  rows: 'transfer rows',
  balances: 'balances',
  tables: 'other tables',
} as const;

/** The books could not be read, so nothing is known about them. */
export const EXIT_UNREAD = 3;

/**
 * Adds `verify-books`. It exits with 0 if the books hold, with 1 if they don't, with 2 if the file
 * is no such books, and otherwise with EXIT_UNREAD.
 */
export function register(program: Command): void {
  program.command('verify-books <file>').option('--json', 'print JSON', false).action(run);
}

function run(file: string, { json }: Flags): void {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new MisuseError(
      `${file} is not a file; the books of unit 1 are DATA/books/unit-1.sqlite`,
    );
  }
  const progress = new Progress();
  const verified = verifying(file, progress, json);
  if (verified === null) return;
  const ok = verified.difference === null;
  if (ok) progress.done();
  else progress.stop();
  if (json) console.log(toJson({ ...verified, sound: ok, unitId: verified.unit, ok }));
  else for (const line of linesOf(verified)) console.log(line);
  if (!ok) process.exitCode = EXIT_FAILED;
}

/** Gives null if the file could not be read, after printing the reason. */
function verifying(file: string, progress: Progress, json: boolean): Verified | null {
  let last = '';
  try {
    return verifyBooks(file, (step, done, total) => {
      const of = total > 0 ? ` of ${total}` : '';
      const text = done > 0 ? `${STEPS[step]}: ${done}${of}` : STEPS[step];
      if (step === last) progress.update(text);
      else progress.step(text);
      last = step;
    });
  } catch (error) {
    progress.stop();
    if (!(error instanceof EvenkeelError)) throw error;
    if (error.code === 'books_foreign') throw new MisuseError(error.message, { cause: error });
    if (error.code !== 'books_unread') throw error;
    exitWith(error, json);
    process.exitCode = EXIT_UNREAD;
    return null;
  }
}

function linesOf(verified: Verified): string[] {
  const { unit, index, accounts, rows, difference } = verified;
  if (difference !== null) return differenceLines(verified.file, difference);
  const held = `${accounts} accounts, ${rows} transfer rows`;
  return [
    `The books of unit ${unit} ${coloured('green', 'are consistent')} at entry ${index}: ${held}.`,
  ];
}

function differenceLines(file: string, { table, row, expected, found }: Difference): string[] {
  return [
    `The books ${coloured('red', 'are inconsistent')}: ${file}`,
    `  table     ${table}`,
    ...(row === '' ? [] : [`  row       ${row}`]),
    `  expected  ${expected}`,
    `  found     ${found}`,
  ];
}
