import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** Creates a folder on a small disk of its own. */
export function mountDisk(folder: string): void {
  mkdirSync(folder);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=900m,mode=700', 'disk', folder]);
}

/** Takes all free space, and gives the function that frees it. */
export function fillDisk(folder: string): () => void {
  const ballast = join(folder, 'ballast');
  spawnSync('dd', ['if=/dev/zero', `of=${ballast}`, 'bs=1M']);
  return () => rmSync(ballast, { force: true });
}
