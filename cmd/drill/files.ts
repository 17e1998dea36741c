import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { readTextFile } from '../../server/system/text/text-file.ts';
import { misuseOnError } from '../../tools/terminal/exit.ts';

/** Largest saved run that is read. It is written as one string, and Node has no longer strings. */
const RECORD_BYTES_MAX = 512 * 2 ** 20;

/**
 * Throws a usage error if `file`, the value of `flag`, can't be written. A run takes minutes, so a
 * missing folder must be noticed before it starts.
 */
export function checkWritable(flag: string, file: string | undefined): void {
  if (file === undefined) return;
  const isNew = !existsSync(file);
  misuseOnError(`${flag}: ${file} cannot be written`, () => {
    closeSync(openSync(file, 'a'));
    if (isNew) rmSync(file);
  });
}

export function readText(file: string): string {
  return misuseOnError(`${file} cannot be read`, () => readTextFile(file, RECORD_BYTES_MAX));
}
