import { leafHash } from '../../../ledger/audit/hash.ts';
import { addLeaves, rootAt, type TreeHead } from '../../../ledger/audit/tree.ts';
import type { StoredSeal } from './records.ts';
import type { AuditStore } from './store.ts';

/**
 * Returns the size and Merkle root of a unit's audit log up to and including the record of this
 * balance snapshot (seal).
 */
export function treeHeadOf({ tiles }: AuditStore, { leaf }: StoredSeal): TreeHead {
  return { size: leaf + 1, root: rootAt(tiles, leaf + 1) };
}

/**
 * The cluster-wide audit log on one server: a Merkle tree with one entry for each snapshot of all
 * units (epoch). An entry holds the size and root of every unit's audit log at that snapshot.
 */
export class EpochsLog {
  readonly #store: AuditStore;
  #size: number;
  #first: number;

  constructor(store: AuditStore) {
    this.#store = store;
    this.#size = store.tiles.leaves();
    this.#first = store.entries.firstOf(this.#size);
  }

  /** The number of entries, which is also the number of the newest snapshot in the log. */
  get size(): number {
    return this.#size;
  }

  /**
   * The number of the first entry that is stored in full. For earlier entries, an older release
   * stored only the leaf hashes.
   */
  get first(): number {
    return this.#first;
  }

  /**
   * Appends the entry for the next snapshot (number `epoch`), or backfills the one before the first
   * stored entry if it matches its leaf hash. Returns false for any other entry.
   */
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
