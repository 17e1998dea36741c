import { TransferWord } from '../../../ledger/layout.ts';
import { resolvesPending } from '../../../ledger/row-kind.ts';
import { concat } from '../words.ts';
import type { ReadSource } from './source.ts';

/**
 * A cache of the pending transfers that posts and voids resolve, so that they can be read in one
 * batch for many rows.
 */
export class PendingRows {
  readonly #source: ReadSource;
  readonly #rows = new Map<string, Uint32Array>();

  constructor(source: ReadSource) {
    this.#source = source;
  }

  /**
   * Loads the pending transfers that these rows post or void. Those not in memory are read from
   * SQLite in one batch.
   */
  add(rows: readonly Uint32Array[]): void {
    const missing: Uint32Array[] = [];
    for (const row of rows) {
      if (!resolvesPending(row) || this.#rows.has(keyOf(row))) continue;
      const found = this.#source.machine.findResidentTransfer(row, TransferWord.pendingId);
      if (found instanceof Uint32Array) this.#rows.set(keyOf(row), found);
      else missing.push(row);
    }
    if (missing.length === 0) return;
    const ids = missing.map((row) => idOf(row));
    const found = this.#source.books.lookUp(concat(ids));
    missing.forEach((row, i) => {
      const pending = found[i];
      if (!(pending instanceof Uint32Array)) {
        throw new Error(`the pending transfer ${keyOf(row)} of a post or void is not in the books`);
      }
      this.#rows.set(keyOf(row), pending);
    });
  }

  /**
   * Returns the pending transfer that a post or void resolves, or null for other rows. The row must
   * have been passed to `add`.
   */
  of(row: Uint32Array): Uint32Array | null {
    return resolvesPending(row) ? this.#rows.get(keyOf(row))! : null;
  }

  get size(): number {
    return this.#rows.size;
  }

  clear(): void {
    this.#rows.clear();
  }
}

function idOf(row: Uint32Array): Uint32Array {
  return row.subarray(TransferWord.pendingId, TransferWord.pendingId + 4);
}

function keyOf(row: Uint32Array): string {
  return idOf(row).join();
}
