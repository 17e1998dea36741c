import { BooksTables } from './tables.ts';

/** Changes the tables, or gives others in their place. */
export type Change = (tables: BooksTables) => BooksTables;

/** A power cut leaves all up to the last sync that did not fail, and no commit since. */
export class SyncedTables {
  #tables: BooksTables;
  /** These changes were committed since the last sync, and left the books at that index. */
  #changes: { readonly index: number; readonly change: Change }[] = [];
  /**
   * After a failed sync the system takes for written what it covered, so what follows can't be
   * reached either.
   */
  #isStuck = false;

  constructor(unit: number) {
    this.#tables = new BooksTables(unit);
  }

  committed(index: number, change: Change): void {
    this.#changes.push({ index, change });
  }

  failSync(): void {
    this.#isStuck = this.#changes.length > 0;
  }

  /** All that was committed has come to the disk anew. */
  rewritten(): void {
    this.#isStuck = false;
    this.synced(Number.POSITIVE_INFINITY);
  }

  synced(index: number): void {
    if (this.#isStuck) return;
    while (this.#changes.length > 0 && this.#changes[0]!.index <= index) {
      this.#tables = this.#changes.shift()!.change(this.#tables);
    }
  }

  /** Other tables are in force, durably. */
  replaced(tables: BooksTables): void {
    this.#tables = tables.with(tables.dump());
    this.#changes = [];
    this.#isStuck = false;
  }

  /** The books go on with these tables after a power cut. */
  left(): BooksTables {
    this.#changes = [];
    this.#isStuck = false;
    return this.#tables.with(this.#tables.dump());
  }
}
