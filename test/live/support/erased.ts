import { closeSync, fstatSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect } from 'vitest';
import type { LocalServer } from '../../../live/cluster/local-server.ts';
import { until } from '../../../live/until.ts';
import { CompressedSegment } from '../../../server/system/files/compressed-segment.ts';

export const ERASED_MS_MAX = 90_000;

/** Lists the files that have the text, as they are or decompressed. */
export function filesWith(text: string, { folder }: Pick<LocalServer, 'folder'>): string[] {
  const found: string[] = [];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    try {
      const fd = openSync(path, 'r');
      const segment = fstatSync(fd).size > 0 ? CompressedSegment.of(fd) : null;
      const bytes =
        segment === null ? readFileSync(fd) : Buffer.from(segment.read(0, segment.rawBytes));
      closeSync(fd);
      if (bytes.includes(text))
        found.push(`${relative(folder, path)}${segment ? ' compressed' : ''}`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return found;
}

/** Gives NaN while the server does not have the metric. */
export async function pendingErasures(server: LocalServer): Promise<number> {
  const answer = await fetch(`http://${server.plan.config.metricsListen}/metrics`);
  return Number(/^evenkeel_erasures_pending (\d+)$/m.exec(await answer.text())?.[1]);
}

export async function untilErased(server: LocalServer, text = 'Erika'): Promise<void> {
  const isDone = async () => (await pendingErasures(server)) === 0;
  await until(`no pending erasure on server ${server.plan.id}`, ERASED_MS_MAX, isDone);
  expect(filesWith(text, server)).toEqual([]);
}
