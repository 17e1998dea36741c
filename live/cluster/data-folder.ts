import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Gives `work` a folder for the data of local servers: `keep` if the user gave it, else a new one
 * that is removed afterwards.
 */
export function withDataFolder(
  keep: string | undefined,
  what: string,
  work: (path: string) => Promise<void>,
): Promise<void> {
  if (keep !== undefined) return work(keep);
  const path = mkdtempSync(join(tmpdir(), `evenkeel-${what}-`));
  return work(path).finally(() => rmSync(path, { recursive: true, force: true }));
}
