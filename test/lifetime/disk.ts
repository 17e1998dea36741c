import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';

const BALLAST = 'ballast';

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
