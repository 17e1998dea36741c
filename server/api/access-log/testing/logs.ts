import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { AccessLog, type AccessRecord } from '../access-log.ts';
import {
  ACCESS_LOG_FOLDER,
  type ChainName,
  EMPTY_HEAD,
  lineHash,
  type RecordLine,
} from '../format.ts';
import { segmentPath } from '../segments.ts';
import { folderSource, linesOf } from '../source.ts';

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-access-log-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

export function openLog(folder = newFolder()) {
  const told: string[] = [];
  const log = new AccessLog(folder, (_level, text) => told.push(text));
  onTestFinished(() => log.close());
  return { log, folder, told };
}

export function record(fields: Partial<AccessRecord> = {}): AccessRecord {
  return { who: 'cert:ann', from: '127.0.0.1', call: 'Seal', detail: '', outcome: 'ok', ...fields };
}

export function firstFile(folder: string, chain: ChainName = 'calls'): string {
  return segmentPath(join(folder, ACCESS_LOG_FOLDER, chain), 1);
}

export async function stored(folder: string, chain: ChainName): Promise<RecordLine[]> {
  const lines: RecordLine[] = [];
  for await (const bytes of linesOf(folderSource(1, folder), chain))
    lines.push(JSON.parse(bytes.toString()));
  return lines;
}

export function editLines(path: string, edit: (lines: string[]) => string[]): void {
  const lines = edit(readFileSync(path, 'utf8').split('\n').slice(0, -1));
  writeFileSync(path, lines.map((line) => `${line}\n`).join(''));
}

/** Numbers and hashes the lines anew, as a careful forger does. */
export function relinked(lines: readonly string[]): string[] {
  let previous = EMPTY_HEAD.hash;
  return lines.map((text, i) => {
    const forged = JSON.stringify({ ...JSON.parse(text), line: i + 1, previous });
    previous = lineHash(forged);
    return forged;
  });
}
