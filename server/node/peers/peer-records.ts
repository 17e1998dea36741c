import { existsSync, readFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { parseOrNull } from '../../system/files/atomic-file.ts';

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
export function readPeerRecords<Value>(
  path: string,
  schema: z.ZodType<Value>,
  log: LogLine,
): Map<string, Value> {
  if (!existsSync(path)) return new Map();
  const found = parseOrNull(z.record(z.string().regex(/^[1-9]\d*$/), schema), readText(path));
  if (found !== null) {
    const { [CHECKSUM_KEY]: checksum, ...records } = found;
    if (checksum === undefined || Number(checksum) === crc32(JSON.stringify(records)))
      return new Map(Object.entries(records));
  }
  log('error', 'the notes on the peers are corrupt, and are taken anew', { path });
  return new Map();
}

/**
 * Returns the per-peer records with their CRC-32 added as one more record. `asRecord` must encode
 * the checksum so that `Number` recovers it.
 */
export function withChecksum<Value>(
  records: Record<string, Value>,
  asRecord: (checksum: number) => Value,
): Record<string, Value> {
  return { ...records, [CHECKSUM_KEY]: asRecord(crc32(JSON.stringify(records))) };
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    const message = `data_folder_foreign: ${path} can't be read`;
    throw new EvenkeelError('data_folder_foreign', message, { cause });
  }
}
