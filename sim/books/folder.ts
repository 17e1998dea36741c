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

/** A sync costs nothing on tmpfs. Containers have only 64 MiB of it, which a drill would fill. */
const TMPFS = '/dev/shm';
const TMPFS_FREE_BYTES_MIN = 2 ** 30;

let root: string | null = null;

/** Holds the SQLite files of one simulated world, in a temporary folder of the process. */
export class BooksFolder {
  /** Whoever has a connection to one of the files enters it here, and leaves when it is closed. */
  readonly open = new Set<{ close(): void }>();
  #path: string | null = null;
  #files = 0;

  /** Names a file in a new folder of its own, where its WAL and its later generations go too. */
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

/** Removes the files of all worlds so far, for tests that don't end theirs. */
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
 * A run never yields to a signal's handler, and the swarm ends its workers by SIGKILL. So a shell
 * waits for the end of a pipe from this process. Without a shell only an orderly exit cleans up.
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
