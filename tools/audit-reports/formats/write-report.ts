import { statSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { MisuseError } from '../../terminal/exit.ts';
import { printing, printText } from '../../terminal/output.ts';

/** This many characters are collected before they are written. */
const CHUNK_LENGTH = 1 << 16;

/**
 * Writes pieces of text as they are made, and waits while the reader is behind. A file is there
 * whole or not at all. Without a file the text goes to stdout, whose reader may close it early.
 *
 * @param pause is called after each chunk, with the number of pieces so far
 */
export async function writeReport(
  pieces: Iterable<string>,
  file: string | undefined,
  pause: (pieces: number) => Promise<void>,
): Promise<void> {
  if (file === undefined) {
    await printing((closed) => inChunks(pieces, (chunk) => printText(chunk, closed), pause));
    return;
  }
  const draft = `${file}.part`;
  const handle = await openDraft(file, draft);
  try {
    await inChunks(pieces, (chunk) => handle.writeFile(chunk), pause);
    await handle.close();
    await rename(draft, file);
  } catch (error) {
    await handle.close();
    await rm(draft, { force: true });
    throw error;
  }
}

async function inChunks(
  pieces: Iterable<string>,
  write: (chunk: string) => Promise<void>,
  pause: (pieces: number) => Promise<void>,
): Promise<void> {
  let chunk = '';
  let count = 0;
  for (const piece of pieces) {
    chunk += piece;
    count += 1;
    if (chunk.length < CHUNK_LENGTH) continue;
    await write(chunk);
    await pause(count);
    chunk = '';
  }
  await write(chunk);
}

async function openDraft(file: string, draft: string): Promise<FileHandle> {
  // A rename would put a file in the place of a device or a folder.
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new MisuseError(`-o: ${file} is not a file; without -o the report goes to stdout`);
  }
  try {
    return await open(draft, 'w');
  } catch (error) {
    throw new MisuseError(`-o: ${(error as Error).message}`, { cause: error });
  }
}
