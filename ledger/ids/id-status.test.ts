import { expect, it } from 'vitest';
import { RowKind, TransferRowWord } from '../layout.ts';
import { IdStatus, KnownIds } from './id-status.ts';
import { OpenPool } from './open-pool.ts';

const idOf = (number: number) => Uint32Array.of(number, 0, 0, 0);
const NUMBERS = Array.from({ length: 300 }, (_, i) => i + 1);

/**
 * Returns an index in which each id is its own timestamp. Every 70th is a failed id, and the others
 * have rows.
 */
function filled(residentMax: number): KnownIds {
  const ids = new KnownIds(
    7,
    residentMax,
    { bytesMax: () => 1 << 16, windowIds: 64 },
    new OpenPool(),
  );
  for (const number of NUMBERS) {
    if (number % 70 === 0) {
      ids.markFailed(idOf(number), 0, number, 0);
      continue;
    }
    const serial = ids.addRow(ids.hashOf(idOf(number), 0));
    const [words, at] = [ids.rows.wordsOf(serial), ids.rows.offsetOf(serial)];
    words.set(idOf(number), at);
    words[at + TransferRowWord.kind] = RowKind.both;
    words[at + TransferRowWord.rowTimestamp] = number;
  }
  return ids;
}

const residentOf = (ids: KnownIds) =>
  NUMBERS.filter((number) => ids.locateResident(idOf(number), 0) !== IdStatus.none);

it.each([299, 231, 230, 100, 0])('keeps the newest %i of rows and failed ids together', (most) => {
  const ids = filled(most);
  ids.evict(ids.rows.end, ids.failedIds.end);
  expect(residentOf(ids)).toEqual(NUMBERS.slice(NUMBERS.length - most));
});

it('keeps all that the books do not have yet', () => {
  const ids = filled(0);
  ids.evict(99, 1);
  expect(residentOf(ids)).toEqual(NUMBERS.slice(100));
});
