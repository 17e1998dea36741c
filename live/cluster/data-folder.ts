import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Runs `work` with a data folder for local servers: `keep` if it is given, otherwise a temporary
 * folder that is removed afterwards.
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
