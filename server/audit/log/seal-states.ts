import { AuditError } from '../../../ledger/audit/error.ts';
import type { HashStore } from '../../../ledger/audit/hash-store.ts';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog } from '../../../ledger/audit/log.ts';
import { bytesOf } from '../../../ledger/audit/sum-node.ts';
import { type LogWithBooks, RECORDS_AT_ONCE } from './entries.ts';
import { REGION_ACCOUNTS } from './state-store.ts';
import type { StoredSeal } from './store.ts';

/**
 * Reads the account states at one seal. If the seal is thinned, even in the middle of reading, they
 * are computed from the last seal before it that has its states. They then take as much memory as the
 * unit's audit log does.
 */
export class SealStates {
  readonly seal: StoredSeal;
  readonly #log: LogWithBooks;
  #replayed: { readonly log: AuditLog; readonly roots: Uint8Array } | null = null;

  constructor(log: LogWithBooks, seal: StoredSeal) {
    this.#log = log;
    this.seal = seal;
  }

  /** Replays a thinned seal, and yields `progress` after each step. Reading would do so in one go. */
  *prepare<T>(progress: T): Generator<T> {
    try {
      yield* this.#replay(progress);
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'archived') throw error;
      // The books may have taken a base meanwhile, from which the replay now begins.
      yield* this.#replay(progress);
    }
  }

  *#replay<T>(progress: T): Generator<T> {
    const { store, source, saltKey } = this.#log;
    const { epoch, leaf, record } = this.seal;
    const kept = store.keptUpTo(epoch);
    if (this.#replayed !== null || kept === epoch) return;
    // The store has every hash that the replay computes.
    const hashes: HashStore = { read: (...where) => store.tiles.read(...where), write: () => {} };
    const image = store.image(store.sealOf(kept));
    const log = new AuditLog({ saltKey, hashes, hasher: new Hasher() }, image);
    for (;;) {
      const batch = source.read(log.cursor, RECORDS_AT_ONCE);
      const seal = log.append(batch);
      if (seal !== null && Buffer.compare(bytesOf(seal.record), bytesOf(record)) === 0) {
        this.#replayed = { log, roots: seal.stateRoots };
        return;
      }
      if (batch.records.length === 0 || log.size > leaf)
        throw new AuditError('audit_differs', `the books do not lead to the seal of ${epoch}`);
      yield progress;
    }
  }

  /** Gives `SealFold.stateRoots`, or null for a seal that was stored without them. */
  roots(): Uint8Array | null {
    return this.#replayed?.roots ?? this.#log.store.stateRoots(this.seal.epoch);
  }

  region(number: number): Uint32Array {
    const { epoch, accounts } = this.seal;
    const stored = this.#log.store.regionAt(epoch, accounts, number);
    if (stored !== null) return stored;
    Array.from(this.prepare(null));
    return this.#replayed!.log.statesFrom(number * REGION_ACCOUNTS, REGION_ACCOUNTS);
  }

  *all(): Generator<Uint32Array> {
    for (let number = 0; number * REGION_ACCOUNTS < this.seal.accounts; number += 1)
      yield this.region(number);
  }
}
