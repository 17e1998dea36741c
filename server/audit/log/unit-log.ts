import type { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog, kindAt, type SealProgress } from '../../../ledger/audit/log.ts';
import type { AuditCursor, AuditSource } from '../../../ledger/audit/source.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../../../ledger/audit-layout.ts';
import type { AuditStore } from './store.ts';

/**
 * Approximate number of leaves between entries (marks) of the sparse index from audit log leaves to
 * database positions. It bounds the records read to find a leaf.
 */
const MARK_LEAVES = 4_096;

/**
 * One unit's audit log on a server: hashes records from the unit's database into a Merkle tree, and
 * stores the hashes and balance snapshots in the log's own file.
 */
export class UnitAuditLog {
  readonly #log: AuditLog;
  readonly #store: AuditStore;
  /** The generation of the key that currently signs the log. */
  #generation: number;
  #sealedSize: number;
  #markedSize = 0;
  #newestRow: bigint;

  /** Continues from the newest balance snapshot in the log's file. */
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

  /** Number of the audit log's leaves up to and including its newest balance snapshot (seal). */
  get sealedSize(): number {
    return this.#sealedSize;
  }

  get generation(): number {
    return this.#generation;
  }

  /** The position in the unit's database after which the next records are read. */
  get cursor(): AuditCursor {
    return this.#log.cursor;
  }

  /** Time at which the unit booked the newest transfer in the log, in nanoseconds. */
  get newestRow(): bigint {
    return this.#newestRow;
  }

  /**
   * Appends at most `limit` more records from the unit's database. Returns the number of transfers
   * among them, and whether there may be more. It stops at a balance snapshot (seal), whose
   * accounts `continueSeal` must hash first. After an error, the log must be reopened from its
   * file.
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
    // A seal ends its batch early, so more records may follow.
    const isMore = batch.records.length === limit * AUDIT_RECORD_WORDS || this.openSeal !== null;
    return { transfers, isMore };
  }

  get openSeal(): SealProgress | null {
    return this.#log.openSeal;
  }

  /**
   * Hashes up to `count` more accounts of the unfinished balance snapshot (seal), and stores it
   * once all are hashed.
   */
  continueSeal(count: number): void {
    this.#log.hashAccounts(count);
    const { accounts, hashed } = this.openSeal!;
    if (hashed < accounts) return;
    this.#store.transaction(() => this.#store.addSeal(this.#log.finishSeal(), this.#generation));
    this.#sealedSize = this.#log.size;
  }
}
