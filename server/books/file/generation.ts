import {
  existsSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncPath } from '../../system/files/sync-path.ts';
import { CHECKED_ENDING } from './last-check.ts';

/**
 * Returns the path of the next generation of a unit's SQLite file: the file into which a snapshot
 * is received while the current one stays in use.
 *
 * `file` is either the first generation or a symlink to a later one. SQLite follows the link, so
 * each generation has its own WAL. A new file renamed over the old one would be read together with
 * the old WAL.
 *
 * The leading zero in the name marks a generation that is built with a journal. Names without it
 * come from a release that builds without one, whose half-built files are unusable.
 */
export function nextGeneration(file: string): string {
  return join(dirname(file), `${stem(file)}.generation-0${generationOf(file) + 1}.sqlite`);
}

/**
 * Atomically replaces `file` with a symlink to `generation`, a completed snapshot file. A crash
 * leaves either the old or the new one. The switch is durable on return.
 */
export function switchGeneration(file: string, generation: string): void {
  const draft = `${file}.link`;
  rmSync(draft, { force: true });
  symlinkSync(basename(generation), draft);
  // The generation's directory entry must be durable before the link to it.
  syncPath(dirname(file));
  renameSync(draft, file);
  syncPath(dirname(file));
}

/** Deletes a snapshot file (generation) that is not in use, with its journal and WAL files. */
export function removeGeneration(generation: string): void {
  for (const end of ['', '-journal', '-wal', '-shm']) rmSync(generation + end, { force: true });
}

/**
 * Deletes obsolete versions (generations) of a unit's SQLite file: all except the current one and
 * the next, whose snapshot transfer may resume.
 */
export function dropOtherGenerations(file: string): void {
  const current = isLink(file) ? readlinkSync(file) : basename(file);
  const next = basename(nextGeneration(file));
  const prefix = `${stem(file)}.generation-`;
  for (const name of readdirSync(dirname(file))) {
    const isOld = name.startsWith(prefix) && !name.startsWith(current) && !name.startsWith(next);
    // Once a later generation is in use, the first one's WAL and check result are obsolete.
    const ofFirst =
      current !== basename(file) &&
      ['-wal', '-shm', CHECKED_ENDING].includes(name.slice(basename(file).length));
    if (isOld || (ofFirst && name.startsWith(basename(file))))
      rmSync(join(dirname(file), name), { force: true });
  }
}

/**
 * Durably deletes a unit's SQLite file, with all its generations (snapshot files) and auxiliary
 * files.
 */
export async function removeAllGenerations(file: string): Promise<void> {
  const folder = dirname(file);
  if (!existsSync(folder)) return;
  const names = (await readdir(folder)).filter((name) => name.startsWith(`${stem(file)}.`));
  for (const name of names) await rm(join(folder, name), { force: true });
  if (names.length > 0) syncPath(folder);
}

/**
 * Returns the version number of a unit's SQLite file, which each installed snapshot increments. It
 * is parsed from the name of the symlink's target, and is 0 if `file` is not a symlink.
 */
function generationOf(file: string): number {
  if (!isLink(file)) return 0;
  const number = /\.generation-(\d+)\.sqlite$/.exec(readlinkSync(file))?.[1];
  if (number === undefined) throw new Error(`${file} does not link to a generation of these books`);
  return Number(number);
}

function isLink(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
}

function stem(file: string): string {
  return basename(file, '.sqlite');
}

/**
 * Syncs the file's WAL and directory, which makes all commits durable. Checkpointed commits already
 * are.
 */
export function syncWal(file: string): void {
  const wal = `${realpathSync(file)}-wal`;
  if (existsSync(wal)) syncPath(wal);
  syncPath(dirname(file));
}
