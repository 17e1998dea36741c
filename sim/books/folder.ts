import { spawn } from 'node:child_process';
import {
  accessSync,
  constants,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statfsSync,
} from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EvenkeelError } from '../../server/core/error.ts';
import { withEntropy } from '../world/no-entropy.ts';

/**
 * Preferred location of the temporary files, because syncs on tmpfs cost nothing. It is used only
 * if it has enough free space: containers have 64 MiB, which a long simulation would fill.
 */
const TMPFS = '/dev/shm';
const TMPFS_FREE_BYTES_MIN = 2 ** 30;

let root: string | null = null;

/** The temporary folder with all SQLite files of one simulated cluster. */
export class BooksFolder {
  /**
   * Every open connection to a file in the folder, so that remove() can close it. Connections add
   * and delete themselves.
   */
  readonly open = new Set<{ close(): void }>();
  #path: string | null = null;
  #files = 0;

  /**
   * Returns the path for new books, in a fresh subfolder that also gets their WAL and the files of
   * received snapshots.
   */
  newFile(): string {
    this.#path ??= mkdtempSync(join(rootPath(), 'world-'));
    const folder = join(this.#path, `${++this.#files}`);
    mkdirSync(folder);
    return join(folder, 'books.sqlite');
  }

  remove(): void {
    for (const connection of this.open) connection.close();
    if (this.#path !== null) rmSync(this.#path, { recursive: true, force: true });
  }
}

/** Removes the files of all simulated clusters of this process, for tests that don't clean up. */
export function removeAllFolders(): void {
  if (root === null) return;
  for (const name of readdirSync(root)) rmSync(join(root, name), { recursive: true });
}

function rootPath(): string {
  if (root !== null) return root;
  try {
    root = mkdtempSync(join(parentPath(), 'evenkeel-sim-'));
  } catch (cause) {
    const text = `the simulator can't make its temporary files: ${(cause as Error).message}; set TMPDIR to a writable folder`;
    throw new EvenkeelError('disk_failed', text, { cause });
  }
  withEntropy(() => removeAfterProcess(root!));
  return root;
}

/**
 * Arranges for `path` to be deleted however this process ends. A run never yields to a signal
 * handler, and the swarm (the seed fuzzer) ends its workers with SIGKILL. So a detached shell waits
 * until a pipe from this process closes. Without a shell, only an orderly exit cleans up.
 */
function removeAfterProcess(path: string): void {
  process.on('exit', () => rmSync(path, { recursive: true, force: true }));
  const shell = spawn('/bin/sh', ['-c', 'read -r _; rm -rf "$0"', path], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  shell.on('error', () => {}).unref();
  (shell.stdin as Socket).unref();
}

function parentPath(): string {
  if (process.env.TMPDIR) return tmpdir();
  try {
    accessSync(TMPFS, constants.W_OK);
    const { bavail, bsize } = statfsSync(TMPFS);
    return bavail * bsize >= TMPFS_FREE_BYTES_MIN ? TMPFS : tmpdir();
  } catch {
    return tmpdir();
  }
}
