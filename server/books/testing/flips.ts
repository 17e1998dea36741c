import type { Database } from 'better-sqlite3';
import { expect } from 'vitest';

export const EXHAUSTIVE: boolean = process.env.EVENKEEL_EXHAUSTIVE !== undefined;

export type Value = bigint | string | Uint8Array | null;

/**
 * Yields the value with one bit flipped, for each bit that is tried. The first row has more of its
 * bits tried than others.
 */
export function* flips(value: Value, position: number): Generator<[bit: number, flipped: Value]> {
  if (value === null) return;
  const few = EXHAUSTIVE ? 7 : 13;
  const numberStep = position > 0 ? few : EXHAUSTIVE ? 1 : 3;
  if (typeof value === 'bigint') {
    for (let bit = position % numberStep; bit < 64; bit += numberStep) {
      yield [bit, BigInt.asIntN(64, value ^ (1n << BigInt(bit)))];
    }
    return;
  }
  const bytes = Buffer.from(value);
  // In the first row at least one bit of every word is tried, unless it is as long as a block.
  const isLong = bytes.length > 1_024;
  const step = (position > 0 ? few * 8 : EXHAUSTIVE ? 1 : 32) * (isLong ? 17 : 1);
  for (let from = 0; from < bytes.length * 8; from += step) {
    // The place of the bit within its byte varies from step to step.
    const bit = Math.min(
      from + (((from / step) * 5 + position) % Math.min(step, 32)),
      bytes.length * 8 - 1,
    );
    const byte = bit >> 3;
    const flipped = Buffer.from(bytes);
    flipped[byte]! ^= 1 << (bit % 8);
    // Text that is no valid UTF-8 any more can't be bound.
    if (typeof value !== 'string') yield [bit, flipped];
    else if (flipped[byte]! < 0x80) yield [bit, flipped.toString()];
  }
}

/** Changes one column of one row. Gives null if SQLite itself refuses the new value. */
export function setValue(
  database: Database,
  table: string,
  keys: readonly string[],
  row: Record<string, Value>,
  column: string,
  value: Value,
): { undo(): void } | null {
  const where = (from: Record<string, Value>): Value[] => keys.map((key) => from[key]!);
  const sql = `UPDATE ${table} SET ${column} = ? WHERE ${keys.map((key) => `${key} = ?`).join(' AND ')}`;
  const update = database.prepare(sql);
  try {
    expect(update.run(value, ...where(row)).changes).toBe(1);
  } catch (error) {
    if (String((error as { code?: string }).code).startsWith('SQLITE_CONSTRAINT')) return null;
    throw error;
  }
  const undo = (): void => {
    const changed = { ...row, [column]: value };
    expect(update.run(row[column]!, ...where(changed)).changes).toBe(1);
  };
  return { undo };
}
