import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { syncPath } from '../../server/node/files/whole-file.ts';
import { type Store, storeFailed } from './store.ts';

const ADVICE = 'see that the folder is there, has room, and that this user may use it';

/** Keeps a backup in a folder, for its owner alone: it holds all books. */
export class FolderStore implements Store {
  readonly name: string;
  readonly #root: string;

  constructor(folder: string) {
    this.name = folder;
    this.#root = resolve(folder);
  }

  async list(): Promise<string[]> {
    try {
      return await this.#filesIn(this.#root);
    } catch (error) {
      if (isMissing(error)) return [];
      throw storeFailed(`${this.name} can't be listed`, error, ADVICE);
    }
  }

  async get(path: string): Promise<Buffer | null> {
    try {
      return await readFile(join(this.#root, path));
    } catch (error) {
      if (isMissing(error)) return null;
      throw storeFailed(`${join(this.name, path)} can't be read`, error, ADVICE);
    }
  }

  async put(path: string, bytes: Uint8Array): Promise<void> {
    const file = join(this.#root, path);
    const draft = `${file}.${randomUUID()}.tmp`;
    try {
      await makeFolder(dirname(file));
      await writeFile(draft, bytes, { mode: 0o600, flush: true });
      await rename(draft, file);
      syncPath(dirname(file));
    } catch (error) {
      await rm(draft, { force: true }).catch(() => {});
      throw storeFailed(`${join(this.name, path)} can't be written`, error, ADVICE);
    }
  }

  close(): void {}

  async #filesIn(folder: string): Promise<string[]> {
    const files: string[][] = [];
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      // The root of a file system has this folder, which only root may read.
      if (entry.name === 'lost+found') continue;
      if (entry.isDirectory()) files.push(await this.#filesIn(path));
      else files.push([relative(this.#root, path).replaceAll(sep, '/')]);
    }
    return files.flat();
  }
}

/** Makes a folder and those above it, each durably. */
async function makeFolder(folder: string): Promise<void> {
  try {
    await mkdir(folder, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return;
    if (!isMissing(error)) throw error;
    await makeFolder(dirname(folder));
    await mkdir(folder, { mode: 0o700 });
  }
  syncPath(dirname(folder));
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
