import {
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { hasOwnId } from '../../core/books/row.ts';
import { addSums, burntSum } from '../../core/books/sum.ts';
import { u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { idWords } from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { failedIdCrc } from '../file/with-crc.ts';
import { IDS, putKey } from '../runs/entries.ts';
import type { RowChunk } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';
import { idHex } from './words.ts';

const TABLE = 'transfer_id';

/**
 * Query for the next page of tombstones: ids of failed transfers, which may not be used again. Each
 * timestamp comes as two 32-bit halves. There are normally few.
 */
const FAILED_IDS = `SELECT id, burnt, timestamp & 0xffffffff, timestamp >> 32 FROM transfer_id
  WHERE id > ? ORDER BY id LIMIT ${NUMBERS}`;

/** Verifies that the id index finds every transfer, and has no other entries. */
export class IdCheck {
  readonly #runs: RunCheck;
  #expected = 0;

  constructor(runs: RunCheck) {
    this.#runs = runs;
  }

  check({ rows }: RowChunk): void {
    const key = new Uint32Array(IDS.keyWords);
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      if (!hasOwnId(rows, at)) continue;
      this.#expected += 1;
      putKey(IDS, rows, at, TransferWord.id, key, 0);
      if (this.#runs.find(IDS, key) !== undefined) continue;
      const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
      differ(TABLE, `id ${idHex(rows, at)}`, `the transfer of row ${timestamp}`, 'no entry');
    }
  }

  finish(): void {
    mustEqual(TABLE, 'number of transfers', this.#expected, this.#runs.count(IDS));
  }
}

/**
 * Verifies the tombstones of failed transfer ids: the CRC-32 of each, and that their number is the
 * expected one. Returns the sum of their checksums.
 */
export function checkFailedIds(file: CheckedFile, expected: number): number {
  let sum = 0;
  const next = file.database.prepare(FAILED_IDS).raw();
  const withCrc = new Uint32Array(FAILED_ID_ROW_WORDS);
  let count = 0;
  let last: Uint8Array = new Uint8Array(0);
  for (;;) {
    const all = file.reading(TABLE, () => next.all(last)) as [Uint8Array, number, number, number][];
    if (all.length === 0) break;
    for (const [id, crc, lo, hi] of all) {
      withCrc.set(idWords(id), FailedIdRowWord.id);
      withCrc.set([lo, hi], FailedIdRowWord.timestamp);
      mustEqual(
        TABLE,
        `burnt id ${Buffer.from(id).toString('hex')} CRC-32`,
        failedIdCrc(withCrc, 0),
        crc,
      );
      sum = addSums(sum, burntSum(withCrc));
      last = id;
    }
    count += all.length;
  }
  mustEqual('meta', 'burnt_count', count, expected);
  return sum;
}
