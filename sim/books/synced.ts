import type { Fold } from '../../ledger/fold.ts';
import { BooksTables } from './tables.ts';

/** A power cut leaves all up to the last sync that did not fail, and no commit since. */
export class SyncedTables {
  readonly #unit: number;
  #tables: BooksTables;
  /** These folds were committed since the last sync. */
  #folds: Fold[] = [];
  /**
   * After a failed sync the system takes for written what it covered, so what follows can't be
   * reached either.
   */
  #isStuck = false;

  constructor(unit: number) {
    this.#unit = unit;
    this.#tables = new BooksTables(unit);
  }

  committed(fold: Fold): void {
    this.#folds.push(fold);
  }

  failSync(): void {
    this.#isStuck = this.#folds.length > 0;
  }

  /** All that was committed has come to the disk anew. */
  rewritten(): void {
    this.#isStuck = false;
    this.synced(Number.POSITIVE_INFINITY);
  }

  synced(index: number): void {
    if (this.#isStuck) return;
    while (this.#folds.length > 0 && this.#folds[0]!.throughIndex <= index) {
      this.#tables.fold(this.#folds.shift()!);
    }
  }

  /** Other tables are in force, durably. */
  replaced(tables: BooksTables): void {
    this.#tables = this.#copyOf(tables);
    this.#folds = [];
    this.#isStuck = false;
  }

  /** The books go on with these tables after a power cut. */
  left(): BooksTables {
    this.#folds = [];
    this.#isStuck = false;
    return this.#copyOf(this.#tables);
  }

  #copyOf(tables: BooksTables): BooksTables {
    const copy = new BooksTables(this.#unit);
    for (const chunk of tables.copyOut(0n, 0)) copy.copyIn(chunk);
    copy.copied(tables.state());
    copy.erasedIndex = tables.erasedIndex;
    return copy;
  }
}
