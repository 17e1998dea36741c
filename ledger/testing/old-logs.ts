// The files ../testdata/rules-N.br are the logs of three units under rule version N. A seeded driver
// sent them the requests of random-batch.ts, delivered decisions late and twice, and stopped with
// crossings of every kind open. The machine of commit 43f6afc3 applied the entries and gave the
// checksums. The files must never be recorded again: they stand for logs that servers have on disk.
//
// Unpacked, a file is little-endian u32 words. An entry has its unit, its length, its checksum and
// its payload. Length 0 stands for the unit's audit log up to there.
import { readFileSync } from 'node:fs';
import { brotliDecompressSync, crc32 } from 'node:zlib';
import { bytesOf } from '../words.ts';
import { same } from './same.ts';
import { resultWords, type UnitUnderTest } from './unit-under-test.ts';

export const OLD_RULES = [15, 18] as const;

/** Applies a recorded log to new units, and throws where they differ from the recording. */
export function replayOldLog(rules: number, units: readonly UnitUnderTest[]): void {
  const file = readFileSync(new URL(`../testdata/rules-${rules}.br`, import.meta.url));
  const words = new Uint32Array(Uint8Array.from(brotliDecompressSync(file)).buffer);
  for (let at = 0; at < words.length; at += 3 + words[at + 1]!) {
    const unit = units[words[at]! - 1]!;
    const payload = words.slice(at + 3, at + 3 + words[at + 1]!);
    const sum = payload.length === 0 ? sumOfAuditLog(unit) : sumOfEntry(unit, payload);
    same(sum, words[at + 2], `checksum of unit ${unit.unit} at index ${unit.plain.index}`);
  }
}

/** Applies the entry, and returns a checksum over its results and the digest after it. */
function sumOfEntry(unit: UnitUnderTest, payload: Uint32Array): number {
  const results = resultWords(unit.applyEntry(payload));
  return crc32(bytesOf(results), crc32(unit.plain.digest));
}

/**
 * Writes back and restarts the unit. Returns a checksum over all records of its audit log and all
 * its seals.
 */
function sumOfAuditLog(unit: UnitUnderTest): number {
  unit.batch();
  unit.restart();
  let sum = 0;
  let batch = unit.books.readAudit({ row: 0n, event: 0 }, 1_000);
  while (batch.records.length > 0) {
    for (const words of [batch.records, ...batch.contents]) sum = crc32(bytesOf(words), sum);
    batch = unit.books.readAudit(batch.cursor, 1_000);
  }
  return sum;
}
