import type { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog, kindAt, type SealProgress } from '../../../ledger/audit/log.ts';
import type { AuditCursor, AuditSource } from '../../../ledger/audit/source.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../../../ledger/audit-layout.ts';
import type { AuditStore } from './store.ts';

/**
 * A mark is set after this many leaves, so that nobody has to read more records than this to find a
 * leaf.
 */
const MARK_LEAVES = 4_096;

/** The audit log of one unit on one server. It follows the books, and stores what it computes. */
export class UnitLog {
  readonly #log: AuditLog;
  readonly #store: AuditStore;
  /** The generation of the key that signs the log now. */
  #generation: number;
  #sealedSize: number;
  #markedSize = 0;
  #newestRow: bigint;

  /** Continues from the newest seal in the store. */
  constructor(saltKey: Uint8Array, hasher: Hasher, store: AuditStore) {
    const seal = store.newestSeal();
    this.#store = store;
    this.#log = new AuditLog({ saltKey, hashes: store.tiles, hasher }, store.image());
    this.#generation = seal?.generation ?? 0;
    this.#sealedSize = this.#log.size;
    this.#newestRow = this.#log.cursor.row;
  }

  get size(): number {
    return this.#log.size;
  }

  /** The size of the log with its newest seal. */
  get sealedSize(): number {
    return this.#sealedSize;
  }

  get generation(): number {
    return this.#generation;
  }

  /** The next records come after this place in the books. */
  get cursor(): AuditCursor {
    return this.#log.cursor;
  }

  /** The timestamp of the newest row in the log. */
  get newestRow(): bigint {
    return this.#newestRow;
  }

  /** Gives the root over the first leaves. `size` may be at most that of the log. */
  rootAt(size: number): Uint8Array {
    return this.#store.rootAt(size);
  }

  /**
   * Takes at most `limit` more records from the books. Gives the number of transfers among them,
   * and whether there may be more. It stops at a seal, which `continueSeal` must finish first. After
   * an error the log must be opened again from its store.
   */
  follow(
    source: AuditSource,
    limit: number,
  ): { readonly transfers: number; readonly isMore: boolean } {
    const before = this.#log.cursor;
    const { size } = this.#log;
    const batch = source.read(before, limit);
    if (batch.records.length === 0) return { transfers: 0, isMore: false };
    this.#store.transaction(() => {
      if (size === 0 || size - this.#markedSize >= MARK_LEAVES) {
        this.#store.addMark(size, before);
        this.#markedSize = size;
      }
      this.#log.addUpToSeal(batch);
    });
    const { records } = batch;
    let transfers = 0;
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      const kind = kindAt(records, at);
      if (kind === RECORD_KIND.transfer) transfers += 1;
      else if (kind === RECORD_KIND.keys) this.#generation = records[at + AuditRecordWord.body]!;
    }
    this.#newestRow = batch.cursor.row;
    // A batch ends with a seal, so more records may follow it.
    const isMore = batch.records.length === limit * AUDIT_RECORD_WORDS || this.openSeal !== null;
    return { transfers, isMore };
  }

  get openSeal(): SealProgress | null {
    return this.#log.openSeal;
  }

  /** Hashes so many more accounts of the open seal, and stores the seal if they were the last. */
  continueSeal(count: number): void {
    this.#log.hashAccounts(count);
    const { accounts, hashed } = this.openSeal!;
    if (hashed < accounts) return;
    this.#store.transaction(() => this.#store.addSeal(this.#log.finishSeal(), this.#generation));
    this.#sealedSize = this.#log.size;
  }
}
