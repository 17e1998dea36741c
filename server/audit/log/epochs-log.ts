import { leafHash } from '../../../ledger/audit/hash.ts';
import { addLeaves, rootAt, type TreeHead } from '../../../ledger/audit/tree.ts';
import type { AuditStore, StoredSeal } from './store.ts';

/** Gives the head of a log that ends with this seal. */
export function headOf({ tiles }: AuditStore, { leaf }: StoredSeal): TreeHead {
  return { size: leaf + 1, root: rootAt(tiles, leaf + 1) };
}

/** The log of epochs on one server. */
export class EpochsLog {
  readonly #store: AuditStore;
  #size: number;
  #first: number;

  constructor(store: AuditStore) {
    this.#store = store;
    this.#size = store.tiles.leaves();
    this.#first = store.entries.firstOf(this.#size);
  }

  /** The size is also the newest epoch that every unit has sealed. */
  get size(): number {
    return this.#size;
  }

  /** The epochs before this one have only their leaves, which an older release has stored. */
  get first(): number {
    return this.#first;
  }

  rootAt(size: number): Uint8Array {
    return this.#store.rootAt(size);
  }

  /** Adds the next epoch, or the entry before the first if it fits its leaf. Refuses all others. */
  add(epoch: number, entry: Uint8Array): boolean {
    const { tiles, entries } = this.#store;
    const leaf = leafHash(entry);
    const isNext = epoch === this.#size + 1;
    const isBefore = epoch === this.#first - 1 && epoch > 0;
    if (!isNext && !(isBefore && Buffer.compare(tiles.read(0, epoch - 1, 1), leaf) === 0))
      return false;
    this.#store.transaction(() => {
      entries.add(epoch, entry);
      if (isNext) addLeaves(tiles, this.#size, leaf);
      tiles.flush();
    });
    if (isNext) this.#size = epoch;
    else this.#first = epoch;
    return true;
  }
}
