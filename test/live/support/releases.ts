import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

export const CHECKOUT = join(import.meta.dirname, '../../..');
/** The commits of the releases. */
export const RELEASE_0_1 = '6bc5e47';
export const RELEASE_0_2 = '43f6afc3';
export const RELEASE_0_3 = '021ce06a';
export const RELEASE_0_4 = 'dee0da34';
export const RELEASE_0_5 = '0d900c52';
/** Servers of this release run beside this checkout's during an upgrade. */
export const PREVIOUS_RELEASE = RELEASE_0_5;
/** Overrides of `startCluster` for servers up to 0.2.0, which have no `consensus.stallMs`. */
export const SETTINGS_0_2 = { consensus: {} };

/** Returns why a test that needs the release can't run here, or null if it can. */
export function whyNoRelease(commit: string): string | null {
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

/** A release on a machine. A server runs the one that is installed when it starts. */
export class Installation {
  /** Give this to `startCluster`. */
  readonly command: readonly string[];
  readonly #root: string;

  constructor(root: string, commit: string) {
    this.#root = root;
    this.command = [process.execPath, join(root, 'installed/cmd/main.ts'), 'server'];
    this.install(commit);
  }

  /** Without a commit, this checkout is installed. */
  install(commit?: string): void {
    const link = join(this.#root, 'installed');
    rmSync(link, { force: true });
    symlinkSync(commit === undefined ? CHECKOUT : this.folderOf(commit), link);
  }

  folderOf(commit: string): string {
    const folder = join(this.#root, commit);
    if (!existsSync(folder)) unpackRelease(commit, folder);
    return folder;
  }

  /** Gives the command `evenkeel` of a release, whichever is installed. */
  programOf(commit: string): string[] {
    return [process.execPath, join(this.folderOf(commit), 'cmd/main.ts')];
  }
}
