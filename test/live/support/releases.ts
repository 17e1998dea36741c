import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

export const CHECKOUT = join(import.meta.dirname, '../../..');
/** The commits of the releases. */
export const RELEASE_0_1 = '6bc5e47';
export const RELEASE_0_2 = '43f6afc3';
export const RELEASE_0_3 = '021ce06a';
/** Overrides of `startCluster` for servers of 0.2.0, which have no `consensus.stallMs`. */
export const SETTINGS_0_2 = { consensus: {} };

/** Tells why a test that needs the release can't run here, or null if it can. */
export function lackOfRelease(commit: string): string | null {
  const isThere = spawnSync('git', ['cat-file', '-e', commit], { cwd: CHECKOUT }).status === 0;
  return isThere ? null : `this checkout lacks the history with commit ${commit}`;
}

/**
 * Unpacks a release into a new folder, and gives the command that runs it. It runs on this
 * checkout's packages, which include all of its own.
 */
export function unpackRelease(commit: string, folder: string): string[] {
  mkdirSync(folder);
  execFileSync('sh', ['-c', `git archive ${commit} | tar -x -C "$0"`, folder], { cwd: CHECKOUT });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(folder, 'node_modules'));
  return [process.execPath, join(folder, 'cmd/main.ts')];
}
