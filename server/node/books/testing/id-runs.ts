import { crc32 } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { chunks } from '../file/columns.ts';

const SINGLES = 'SELECT id, timestamp FROM transfer_id WHERE burnt = 0 ORDER BY id LIMIT ?';

/** Moves the least ids of transfers into transfer_id_run, as formats 11 to 13 may store them. */
export function groupIds(database: Database, count: number): void {
  const singles = database.prepare(SINGLES).raw().safeIntegers().all(count) as [Buffer, bigint][];
  for (const [from, length] of chunks(singles.length, 30)) {
    const entries = Buffer.alloc(length * 24 + 4);
    for (const [i, [id, timestamp]] of singles.slice(from, from + length).entries()) {
      entries.set(id.toReversed(), i * 24);
      entries.writeBigUInt64LE(timestamp, i * 24 + 16);
      database.prepare('DELETE FROM transfer_id WHERE id = ?').run(id);
    }
    entries.writeUInt32LE(crc32(entries.subarray(0, -4)), length * 24);
    const lastId = singles[from + length - 1]![0];
    database.prepare('INSERT INTO transfer_id_run VALUES (?, ?)').run(lastId, entries);
  }
}
