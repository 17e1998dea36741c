import { statSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { MisuseError } from '../../terminal/exit.ts';
import { printing, printText } from '../../terminal/output.ts';

/** Number of characters that are buffered before a write. */
const CHUNK_LENGTH = 1 << 16;

/**
 * Streams a report's texts to a file or stdout, with backpressure. A file appears atomically, by a
 * rename. The reader of stdout may close it early.
 * @param pause is awaited after each buffered write, with the number of texts so far
 */
export async function writeReport(
  texts: Iterable<string>,
  file: string | undefined,
  pause: (texts: number) => Promise<void>,
): Promise<void> {
  if (file === undefined) {
    await printing((closed) => inChunks(texts, (chunk) => printText(chunk, closed), pause));
    return;
  }
  const draft = `${file}.part`;
  const handle = await openDraft(file, draft);
  try {
    await inChunks(texts, (chunk) => handle.writeFile(chunk), pause);
    await handle.close();
    await rename(draft, file);
  } catch (error) {
    await handle.close();
    await rm(draft, { force: true });
    throw error;
  }
}

async function inChunks(
  texts: Iterable<string>,
  write: (chunk: string) => Promise<void>,
  pause: (texts: number) => Promise<void>,
): Promise<void> {
  let chunk = '';
  let count = 0;
  for (const text of texts) {
    chunk += text;
    count += 1;
    if (chunk.length < CHUNK_LENGTH) continue;
    await write(chunk);
    await pause(count);
    chunk = '';
  }
  await write(chunk);
}

async function openDraft(file: string, draft: string): Promise<FileHandle> {
  // The final rename would replace a device or a folder.
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new MisuseError(`-o: ${file} is not a file; without -o the report goes to stdout`);
  }
  try {
    return await open(draft, 'w');
  } catch (error) {
    throw new MisuseError(`-o: ${(error as Error).message}`, { cause: error });
  }
}
