import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';

/** A record is written as one string, and Node has no longer ones. */
const RECORD_BYTES_MAX = 512 * 2 ** 20;

/** A run takes minutes, so a missing folder must be noticed before it begins. */
export function checkWritable(flag: string, file: string | undefined): void {
  if (file === undefined) return;
  const isNew = !existsSync(file);
  try {
    closeSync(openSync(file, 'a'));
    if (isNew) rmSync(file);
  } catch (error) {
    throw new MisuseError(`${flag}: ${file} cannot be written: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

export function readText(file: string): string {
  try {
    return readTextFile(file, RECORD_BYTES_MAX);
  } catch (error) {
    throw new MisuseError(`${file} cannot be read: ${(error as Error).message}`, { cause: error });
  }
}
