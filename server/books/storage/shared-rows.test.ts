import { expect, test } from 'vitest';
import { freeRows, SharedRows } from './shared-rows.ts';

const MIB = 1 << 20;
const WORDS_OF_MIB = MIB / 4;

const isShared = ({ buffer }: Uint32Array) => buffer instanceof SharedArrayBuffer;

test('memory is reused only after it was freed, by any thread', () => {
  const pool = new SharedRows();
  // Rows may fill their buffer up to its last free word.
  const first = pool.take(WORDS_OF_MIB);
  freeRows(first);
  const full = pool.take(first.buffer.byteLength / 4 - 1).fill(0);
  expect(full.buffer).toBe(first.buffer);
  expect(pool.take(WORDS_OF_MIB).buffer).not.toBe(first.buffer);
  freeRows(structuredClone(full));
  expect(pool.take(WORDS_OF_MIB / 2).buffer).toBe(first.buffer);
});

test('rows that would reach the last word of a free buffer get another one', () => {
  const pool = new SharedRows();
  const first = pool.take(WORDS_OF_MIB);
  freeRows(first);
  expect(pool.take(first.buffer.byteLength / 4).buffer).not.toBe(first.buffer);
});

test('a full pool returns unshared memory, until buffers that are too small can be evicted', () => {
  const pool = new SharedRows(6 * MIB);
  const small = [pool.take(WORDS_OF_MIB), pool.take(WORDS_OF_MIB)];
  expect(small.map(isShared)).toEqual([true, true]);
  const plain = pool.take(3 * WORDS_OF_MIB);
  expect([isShared(plain), plain.length]).toEqual([false, 3 * WORDS_OF_MIB]);
  freeRows(plain);
  freeRows(small[0]!);
  expect(isShared(pool.take(3 * WORDS_OF_MIB))).toBe(true);
  expect(isShared(pool.take(WORDS_OF_MIB))).toBe(false);
});

test('freeing twice is an error', () => {
  const rows = new SharedRows().take(WORDS_OF_MIB);
  freeRows(rows);
  expect(() => freeRows(rows)).toThrow('freed twice');
});
