import { existsSync, readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { parseWhole } from '../../system/files/whole-file.ts';

/**
 * The key under which the file's checksum is stored. It looks like a server id that is never used,
 * because earlier releases accept only per-peer records.
 */
const CHECKSUM_KEY = '9999999999';

/**
 * Reads a JSON file with one record per peer, keyed by server id. A missing file counts as empty.
 * So does a corrupt one, because a wrong record would make a healthy peer exit. Throws
 * `data_folder_foreign` if the file is unreadable.
 */
export function readPeerNotes<Note>(
  path: string,
  note: z.ZodType<Note>,
  log: LogLine,
): Map<string, Note> {
  if (!existsSync(path)) return new Map();
  const found = parseWhole(z.record(z.string().regex(/^[1-9]\d*$/), note), readText(path));
  if (found !== null) {
    const { [CHECKSUM_KEY]: checksum, ...notes } = found;
    if (checksum === undefined || Number(checksum) === crc32(JSON.stringify(notes)))
      return new Map(Object.entries(notes));
  }
  log('error', 'the notes on the peers are corrupt, and are taken anew', { path });
  return new Map();
}

/**
 * Returns the per-peer records with their CRC-32 added as one more record. `asRecord` must encode
 * the checksum so that `Number` recovers it.
 */
export function withChecksum<Note>(
  notes: Record<string, Note>,
  asNote: (checksum: number) => Note,
): Record<string, Note> {
  return { ...notes, [CHECKSUM_KEY]: asNote(crc32(JSON.stringify(notes))) };
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    const message = `data_folder_foreign: ${path} can't be read`;
    throw new EvenkeelError('data_folder_foreign', message, { cause });
  }
}
