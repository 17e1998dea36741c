import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { booksFile } from '../../server/books/file/connection.ts';
import { type ReusedIds, reusedIds } from '../../server/books/verify/reused-ids.ts';
import { verifyAll } from '../../server/books/verify/threads.ts';
import {
  type BooksMismatch,
  type VerifyResult,
  verifyBooks,
} from '../../server/books/verify/verify.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { ProgressLine, withProgress } from '../../tools/terminal/progress.ts';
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
  ids: 'comparing the ids of all units',
} as const;

/** Exit code for books that could not be read, and so are neither confirmed nor refuted. */
export const EXIT_UNREAD = 3;

/**
 * Adds `verify-books`. It exits with 0 if the books are consistent, 1 if they are not, 2 if the
 * file is not a unit's books, and 3 if it cannot be read.
 */
export function register(program: Command): void {
  program.command('verify-books <file>').option('--json', 'print JSON', false).action(run);
}

function run(file: string, { json }: Flags): Promise<void> | undefined {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return runAll(file, json);
  const progress = new ProgressLine();
  const verified = verifyFile(file, progress, json);
  if (verified === null) return;
  const ok = verified.difference === null;
  if (ok) progress.done();
  else progress.stop();
  if (json) console.log(toJson(jsonOf(verified)));
  else for (const line of linesOf(verified)) console.log(line);
  if (!ok) process.exitCode = EXIT_FAILED;
}

/**
 * Verifies the books of every unit in a server's data folder, or in its `books` subfolder. For the
 * exit code, an inconsistency takes precedence over an unreadable file.
 */
async function runAll(path: string, json: boolean): Promise<void> {
  const files = [join(path, 'books'), path].flatMap(booksIn);
  if (files.length === 0) {
    throw new MisuseError(
      `${path} is not a file, nor a folder with books that this user can read; the books of unit 1 are DATA/books/unit-1.sqlite`,
    );
  }
  const rows = files.map(() => 0);
  const results = await withProgress((progress) => {
    progress.step('the books of all units');
    return verifyAll(files, (i, step, done) => {
      if (step === 'rows') rows[i] = done;
      progress.update(`${STEPS.rows}: ${rows.reduce((sum, count) => sum + count)}`);
    });
  });
  const units = results.map((result, i) =>
    result instanceof EvenkeelError
      ? { file: files[i], ok: false, error: { code: result.code, message: result.message } }
      : jsonOf(result),
  );
  const ok = units.every((unit) => unit.ok);
  for (const result of json ? [] : results) {
    if (result instanceof EvenkeelError) console.error(result.message);
    else for (const line of linesOf(result)) console.log(line);
  }
  const intact = results.filter(
    (one): one is VerifyResult => 'difference' in one && one.difference === null,
  );
  const reused = await withProgress((progress) => {
    progress.step(STEPS.ids);
    return reusedIds(intact, (count) => progress.update(`${STEPS.ids}: ${count} rows`));
  });
  if (json) console.log(toJson({ ok, units, reusedIds: reused }));
  else warnOf(reused);
  const differs = results.some((result) => 'difference' in result && result.difference !== null);
  if (!ok) process.exitCode = differs ? EXIT_FAILED : EXIT_UNREAD;
}

function warnOf({ count, ids }: ReusedIds): void {
  for (const { id, units } of ids)
    console.log(
      `warning: id_reused: ${formatId(id)} is the id of different transfers in units ${units.join(' and ')}`,
    );
  if (count > 0)
    console.log(
      `Reused ids: ${count}. All their transfers are booked: reverse any that were not meant, and fix the program that sent them.`,
    );
}

function booksIn(folder: string): string[] {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  const units = readdirSync(folder).flatMap((name) => /^unit-(\d+)\.sqlite$/.exec(name)?.[1] ?? []);
  return units
    .map(Number)
    .sort((a, b) => a - b)
    .map((unit) => booksFile(folder, unit));
}

function jsonOf(
  verified: VerifyResult,
): VerifyResult & { sound: boolean; unitId: number; ok: boolean } {
  const ok = verified.difference === null;
  return { ...verified, sound: ok, unitId: verified.unit, ok };
}

/**
 * Verifies one unit's books with a progress display. If the file is unreadable, prints the reason,
 * sets the exit code and returns null.
 */
function verifyFile(file: string, progress: ProgressLine, json: boolean): VerifyResult | null {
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

function linesOf(verified: VerifyResult): string[] {
  const { unit, index, accounts, rows, difference } = verified;
  if (difference !== null) return differenceLines(verified.file, difference);
  const held = `${accounts} accounts, ${rows} transfer rows`;
  return [
    `The books of unit ${unit} ${coloured('green', 'are consistent')} at entry ${index}: ${held}.`,
  ];
}

function differenceLines(file: string, { table, row, expected, found }: BooksMismatch): string[] {
  return [
    `The books ${coloured('red', 'are inconsistent')}: ${file}`,
    `  table     ${table}`,
    ...(row === '' ? [] : [`  row       ${row}`]),
    `  expected  ${expected}`,
    `  found     ${found}`,
  ];
}
