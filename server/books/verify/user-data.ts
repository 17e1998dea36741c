import { RowKind, TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { isTransfer, rowKindOf } from '../../core/books/row.ts';
import { compare, putKey, USER_DATA, USER_DATA_FIELDS } from '../runs/entries.ts';
import { type RowChunk, rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';

const TABLE = 'user_data';
const ZERO = new Uint32Array(4);

/**
 * Verifies that the user data indexes find every transfer with user data, and have no other
 * entries.
 */
export class UserDataCheck {
  readonly #runs: RunCheck;
  #expected = 0;

  constructor(runs: RunCheck) {
    this.#runs = runs;
  }

  check({ rows }: RowChunk): void {
    for (const { bits, word } of USER_DATA_FIELDS) {
      const index = USER_DATA[bits];
      const key = new Uint32Array(index.keyWords);
      for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
        if (!isTransfer(rows, at) || rowKindOf(rows, at) === RowKind.creditSide) continue;
        putKey(index, rows, at, word, key, 0);
        if (compare(key, 0, ZERO, 0, index.valueWords) === 0) continue;
        this.#expected += 1;
        if (this.#runs.find(index, key) !== undefined) continue;
        differ(TABLE, `user_data_${bits}`, `an entry for ${rowName(rows, at)}`, 'no entry');
      }
    }
  }

  finish(): void {
    let found = 0;
    for (const index of Object.values(USER_DATA)) found += this.#runs.count(index);
    mustEqual(TABLE, 'number of entries', this.#expected, found);
  }
}
