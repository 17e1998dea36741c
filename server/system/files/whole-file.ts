import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { z } from 'zod';
import { syncPath } from './sync-path.ts';

/** Gives null unless the text is JSON of this form. */
export function parseWhole<Value>(schema: z.ZodType<Value>, text: string): Value | null {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return null;
  }
}

/** Writes a small JSON file durably. After a power cut it is there whole or not at all. */
export function writeWhole(folder: string, name: string, value: unknown): void {
  writeWholeText(folder, name, `${JSON.stringify(value, null, 2)}\n`);
}

/**
 * The text is durable before the file has its name, so that whoever finds the file can trust it.
 * `mode` says who may read it.
 */
export function writeWholeText(folder: string, name: string, text: string, mode = 0o666): void {
  const draft = join(folder, `${name}.tmp`);
  const fd = openSync(draft, 'w', mode);
  try {
    // This writes everything or throws. A disk that gets full may take only a part of one write,
    // and tell so by nothing but the length.
    writeFileSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  renameSync(draft, join(folder, name));
  syncPath(folder);
}
