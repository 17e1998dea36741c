import {
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  type Stats,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { z } from 'zod';
import { syncPath } from './sync-path.ts';

/** Parses JSON against a schema. Returns null if it is malformed or doesn't match. */
export function parseOrNull<Value>(schema: z.ZodType<Value>, text: string): Value | null {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return null;
  }
}

/** Writes a small JSON file atomically and durably. A power cut never leaves it partly written. */
export function writeAtomic(folder: string, name: string, value: unknown): void {
  writeAtomicText(folder, name, `${JSON.stringify(value, null, 2)}\n`);
}

/**
 * Writes a text file atomically and durably: it syncs a temporary file, renames it, and syncs the
 * folder. `mode` sets the file's permissions.
 */
export function writeAtomicText(folder: string, name: string, text: string, mode = 0o666): void {
  const draft = join(folder, `${name}.tmp`);
  const fd = openSync(draft, 'w', mode);
  try {
    // Unlike a single write, which may be short on a full disk, this writes everything or throws.
    writeFileSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  renameSync(draft, join(folder, name));
  syncPath(folder);
}

/** Atomically and durably writes a text file with the given owner, group and permissions. */
export function replaceOwned(path: string, text: string, { uid, gid }: Stats, mode: number): void {
  const draft = `${path}.tmp`;
  rmSync(draft, { force: true });
  writeFileSync(draft, text, { mode: 0o600, flag: 'wx' });
  chownSync(draft, uid, gid);
  chmodSync(draft, mode);
  syncPath(draft);
  renameSync(draft, path);
  syncPath(dirname(path));
}
