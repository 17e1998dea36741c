import { blockingRowsOf, readBlockingRows } from '../file/blocking-rows.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { checkedAfter, type RowChunk } from './chunk.ts';
import { mustEqual } from './difference.ts';

const TABLE = 'blocking_row';

/**
 * Verifies that the index of account freezes (blocking_row) lists exactly the transfers that freeze
 * an account. A lost entry would lift a freeze.
 */
export class BlockingCheck {
  readonly #stored: readonly bigint[];
  #count = 0;

  constructor(file: CheckedFile) {
    const after = checkedAfter(file);
    const all = file.reading(TABLE, () => readBlockingRows(file.database, 'all'));
    this.#stored = all.filter((timestamp) => timestamp > after);
  }

  check({ rows }: RowChunk): void {
    for (const timestamp of blockingRowsOf(rows)) this.#next(`row ${timestamp}`);
  }

  finish(): void {
    this.#next('no row');
  }

  #next(expected: string): void {
    const stored = this.#stored[this.#count];
    this.#count += 1;
    mustEqual(
      TABLE,
      `entry ${this.#count}`,
      expected,
      stored === undefined ? 'no row' : `row ${stored}`,
    );
  }
}
