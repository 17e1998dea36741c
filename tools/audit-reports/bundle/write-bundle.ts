import { type FileHandle, mkdir, open, readdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { FailedError, MisuseError } from '../../terminal/exit.ts';

/** Allowed form of a path in an audit bundle. It keeps a sender from writing outside the folder. */
const PATH = /^\w[\w.-]*(\/\w[\w.-]*)?$/;
/** The last file of an audit bundle. A folder without it is incomplete. */
const LAST_FILE = 'MANIFEST';

export interface WrittenBundle {
  readonly files: number;
  readonly bytes: number;
}

/**
 * Writes a streamed audit bundle into a new or empty folder. On failure it removes what it wrote. A
 * killed process leaves no MANIFEST, so the remains can't be mistaken for a bundle.
 * @param onChunk is called after each chunk, with the total bytes so far
 */
export async function writeBundle(
  folder: string,
  chunks: AsyncIterable<BundlePart>,
  onChunk: (path: string, bytes: number) => void,
): Promise<WrittenBundle> {
  const made = await prepareFolder(folder);
  const written = new Set<string>();
  let bytes = 0;
  let path = '';
  let handle: FileHandle | null = null;
  try {
    for await (const chunk of chunks) {
      if (chunk.path !== path) {
        await handle?.close();
        handle = null;
        handle = await openFile(folder, chunk.path, written);
        path = chunk.path;
      }
      await handle!.appendFile(chunk.bytes);
      bytes += chunk.bytes.length;
      onChunk(path, bytes);
    }
    if (!written.has(LAST_FILE)) throw new FailedError(`the bundle ended before ${LAST_FILE}`);
    await handle?.close();
    return { files: written.size, bytes };
  } catch (error) {
    await handle?.close().catch(() => {});
    for (const one of written) await rm(join(folder, one), { force: true });
    const folders = new Set([...written].filter((one) => one.includes('/')).map(folderOf));
    for (const one of folders) await rmdir(join(folder, one)).catch(() => {});
    if (made) await rmdir(folder).catch(() => {});
    throw error;
  }
}

const folderOf = (path: string) => path.slice(0, path.indexOf('/'));

/** Creates the folder, or checks that it is empty. Returns true if it was created. */
async function prepareFolder(folder: string): Promise<boolean> {
  try {
    await mkdir(dirname(folder), { recursive: true });
    // A `recursive` mkdir hangs where nothing can be created, such as in /proc.
    const isNew = await mkdir(folder).then(
      () => true,
      (error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error;
        return false;
      },
    );
    if (isNew || (await readdir(folder)).length === 0) return isNew;
  } catch (error) {
    throw new MisuseError(`${folder} can't be a bundle's folder: ${(error as Error).message}`, {
      cause: error,
    });
  }
  throw new MisuseError(`${folder} is not empty: a bundle needs a folder of its own`);
}

async function openFile(folder: string, path: string, written: Set<string>): Promise<FileHandle> {
  if (!PATH.test(path)) throw new FailedError(`'${path}' is not a valid file name in a bundle`);
  if (written.has(path)) return open(join(folder, path), 'a');
  if (path.includes('/')) await mkdir(join(folder, folderOf(path)), { recursive: true });
  const handle = await open(join(folder, path), 'wx');
  written.add(path);
  return handle;
}
