import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { until } from '../../live/until.ts';

const BALLAST = 'ballast';
const WAIT_MS_MAX = 60_000;

/** Creates a folder on a small disk of its own. */
export function mountDisk(folder: string): void {
  mkdirSync(folder);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=900m,mode=700', 'disk', folder]);
}

/** Whether this is the file with which `fillDisk` takes the free space. */
export function isBallast(path: string): boolean {
  return basename(path) === BALLAST;
}

/** Takes all free space, and gives the function that frees it. */
export function fillDisk(folder: string): () => void {
  const ballast = join(folder, BALLAST);
  spawnSync('dd', ['if=/dev/zero', `of=${ballast}`, 'bs=1M']);
  return () => rmSync(ballast, { force: true });
}

/** Copies a folder's contents onto a disk. If `fillDisk` has filled the disk, it first waits for space, as an operator would. */
export async function copyOntoDisk(source: string, disk: string): Promise<void> {
  await until(`space on ${disk}`, WAIT_MS_MAX, () => !existsSync(join(disk, BALLAST)));
  cpSync(source, disk, { recursive: true, verbatimSymlinks: true });
}
