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
 * Names the generation that is built beside the one in force.
 *
 * The file of a unit's books is its first generation, or a link to a later one that was copied from
 * another replica. SQLite follows the link, so each generation has a WAL of its own. A generation
 * that took the place of the file itself would be read together with what is left of the former
 * WAL.
 *
 * The zero in the name marks a generation that is built with a journal. Names without it belong to
 * a release that builds without one, and whose half-built files are not sound.
 */
export function nextGeneration(file: string): string {
  return join(dirname(file), `${stem(file)}.generation-0${generationOf(file) + 1}.sqlite`);
}

/**
 * Puts a generation in force by one rename, so that a crash leaves either the old one or the new
 * one. The switch is durable when this returns.
 */
export function switchGeneration(file: string, generation: string): void {
  const draft = `${file}.link`;
  rmSync(draft, { force: true });
  symlinkSync(basename(generation), draft);
  // The name of the generation must be durable before the link that leads to it.
  syncPath(dirname(file));
  renameSync(draft, file);
  syncPath(dirname(file));
}

/** Removes a generation that is not in force, with whatever SQLite keeps beside it. */
export function removeGeneration(generation: string): void {
  for (const end of ['', '-journal', '-wal', '-shm']) rmSync(generation + end, { force: true });
}

/** Removes all generations but the one in force and the next one, whose copy may continue. */
export function dropOtherGenerations(file: string): void {
  const current = isLink(file) ? readlinkSync(file) : basename(file);
  const next = basename(nextGeneration(file));
  const prefix = `${stem(file)}.generation-`;
  for (const name of readdirSync(dirname(file))) {
    const former = name.startsWith(prefix) && !name.startsWith(current) && !name.startsWith(next);
    // Once a later generation is in force, the WAL of the first one is of no use.
    const ofFirst =
      current !== basename(file) &&
      ['-wal', '-shm', CHECKED_ENDING].includes(name.slice(basename(file).length));
    if (former || (ofFirst && name.startsWith(basename(file))))
      rmSync(join(dirname(file), name), { force: true });
  }
}

/** Removes the books durably, with all generations and whatever SQLite keeps beside them. */
export async function removeAllGenerations(file: string): Promise<void> {
  const folder = dirname(file);
  if (!existsSync(folder)) return;
  const names = (await readdir(folder)).filter((name) => name.startsWith(`${stem(file)}.`));
  for (const name of names) await rm(join(folder, name), { force: true });
  if (names.length > 0) syncPath(folder);
}

/** Gives the number of the generation in force, which is 0 for the first. */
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
 * Makes commits durable that only the WAL has. Commits that a checkpoint took out of it are durable
 * already.
 */
export function syncWal(file: string): void {
  const wal = `${realpathSync(file)}-wal`;
  if (existsSync(wal)) syncPath(wal);
  syncPath(dirname(file));
}
