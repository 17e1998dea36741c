import { randomUUID } from 'node:crypto';
import {
  chown,
  link,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  writeFile,
} from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { syncPath, syncPathInBackground } from '../../../server/system/files/sync-path.ts';
import { type SharedStore, storeFailed, tooLarge } from '../../../server/system/store/store.ts';

const ADVICE = 'check that the folder exists, has free space, and that this user may use it';

/** Options for a store that other programs read while files are being added. */
export interface StoreReaders {
  /** The subfolder for unfinished files, where readers don't look. */
  readonly drafts: string;
}

/**
 * A file store in a local folder, with atomic and durable writes. Without `readers`, files are
 * private to their owner, because a backup holds all of the bank's data. With `readers` the umask
 * decides.
 */
export class FolderStore implements SharedStore {
  readonly name: string;
  readonly #root: string;
  readonly #drafts: string | null;
  readonly #folderMode: number;
  readonly #signal: AbortSignal | undefined;
  /**
   * Device number of the file system at the first write, to detect an unmounted volume. Null before
   * that write.
   */
  #device: number | null = null;

  /** Once `signal` is aborted, `list` and `get` throw, as they do in an S3 store. */
  constructor(folder: string, readers?: StoreReaders, signal?: AbortSignal) {
    this.#signal = signal;
    this.name = folder;
    this.#root = resolve(folder);
    this.#drafts = readers === undefined ? null : join(this.#root, readers.drafts);
    this.#folderMode = readers === undefined ? 0o700 : 0o777;
  }

  async list(folder = ''): Promise<string[]> {
    this.#signal?.throwIfAborted();
    try {
      return await this.#filesIn(join(this.#root, folder));
    } catch (error) {
      if (isMissing(error)) return [];
      throw storeFailed(`${join(this.name, folder)} can't be listed`, error, ADVICE);
    }
  }

  async get(path: string, bytesMax = Number.POSITIVE_INFINITY): Promise<Buffer | null> {
    this.#signal?.throwIfAborted();
    const file = join(this.#root, path);
    try {
      if ((await stat(file)).size <= bytesMax) return await readFile(file);
    } catch (error) {
      if (isMissing(error)) return null;
      throw storeFailed(`${join(this.name, path)} can't be read`, error, ADVICE);
    }
    throw tooLarge(join(this.name, path), bytesMax);
  }

  async names(folder: string): Promise<string[]> {
    const path = join(this.#root, folder);
    try {
      const names = await readdir(path);
      // A writer may have been killed before its fsync. What the caller acts on must survive a
      // power cut.
      await syncPathInBackground(path).catch(unlessReadOnly);
      return names;
    } catch (error) {
      if (isMissing(error)) return [];
      throw storeFailed(`${join(this.name, folder)} can't be listed`, error, ADVICE);
    }
  }

  put(path: string, bytes: Uint8Array): Promise<void> {
    return this.#write(path, bytes, async (draft, file) => {
      // A file that root replaces must stay readable for its owner.
      const old = process.getuid?.() === 0 ? await stat(file).catch(() => null) : null;
      if (old !== null) await chown(draft, old.uid, old.gid);
      await rename(draft, file);
    });
  }

  async create(path: string, bytes: Uint8Array): Promise<boolean> {
    let isNew = true;
    // Unlike a rename, a hard link never replaces an existing file.
    await this.#write(path, bytes, (draft, file) =>
      link(draft, file).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error;
        isNew = false;
      }),
    );
    return isNew;
  }

  async remove(path: string): Promise<void> {
    try {
      await rm(join(this.#root, path), { force: true });
    } catch (error) {
      throw storeFailed(`${join(this.name, path)} can't be removed`, error, ADVICE);
    }
  }

  close(): void {}

  async #write(
    path: string,
    bytes: Uint8Array,
    publish: (draft: string, file: string) => Promise<void>,
  ): Promise<void> {
    const file = join(this.#root, path);
    const suffix = `${randomUUID()}.tmp`;
    const draft = this.#drafts === null ? `${file}.${suffix}` : join(this.#drafts, suffix);
    try {
      // If the volume was unmounted, the remaining files would go to the disk beneath it.
      if (this.#device !== null && this.#device !== (await stat(this.#root)).dev)
        throw new Error('the folder is on another file system than before');
      for (const folder of new Set([dirname(draft), dirname(file)]))
        await makeFolder(folder, this.#folderMode);
      this.#device ??= (await stat(this.#root)).dev;
      await writeFile(draft, bytes, { mode: this.#folderMode & 0o666, flush: true });
      await publish(draft, file);
      syncPath(dirname(file));
    } catch (error) {
      throw storeFailed(`${join(this.name, path)} can't be written`, error, ADVICE);
    } finally {
      await rm(draft, { force: true }).catch(() => {});
    }
  }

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

/** Creates a folder and its missing parents, each with an fsync of its parent. */
async function makeFolder(folder: string, mode: number): Promise<void> {
  try {
    await mkdir(folder, { mode });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return;
    if (!isMissing(error)) throw error;
    await makeFolder(dirname(folder), mode);
    // Another writer may have made it meanwhile.
    await mkdir(folder, { mode, recursive: true });
  }
  syncPath(dirname(folder));
}

/**
 * Rethrows an fsync error unless the medium is read-only, from which a backup may well be restored.
 */
function unlessReadOnly(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EROFS' && error.code !== 'EINVAL') throw error;
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
