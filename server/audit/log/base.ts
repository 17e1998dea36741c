import {
  BasePartKind,
  baseContentOf,
  PART_STATES,
  readBaseSeal,
  type StoredBase,
} from '../../../ledger/audit/base.ts';
import { TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import type { AuditSource } from '../../../ledger/audit/source.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import { bytesOf, readSafeU64, readU64 } from '../../../ledger/words.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { EvenkeelError } from '../../core/error.ts';
import { concat } from '../../core/words.ts';
import type { LoggedEntries, StoredSeal } from './records.ts';

export type HorizonBase = StoredBase & { readonly horizon: Horizon };

/**
 * A unit's SQLite database (books) as the source of its audit records. `read` throws `archived` for
 * records that have been archived and deleted.
 */
export interface BooksSource extends AuditSource {
  /**
   * Returns the summary that replaces the unit's archived records (base), or null if nothing is
   * archived.
   */
  base(): HorizonBase | null;
}

/**
 * How far a unit has archived its records: up to the cluster-wide snapshot number `epoch`, at
 * `timeMs`. `after` is the number of the unit's balance snapshot before that, the last one that is
 * no longer available.
 */
export type ArchiveReach = Readonly<Record<'after' | 'epoch' | 'timeMs', number>>;

const { body } = AuditRecordWord;

/**
 * Reads the summary (base) that a unit's database keeps in place of archived audit records: balance
 * snapshots, account states and Merkle hashes. The audit log's own file holds only what follows, so
 * a new file starts here without copying anything.
 */
export class AuditBase {
  /**
   * The balance snapshot (seal) up to which the unit's records are archived. Its `content` is left
   * empty.
   */
  readonly seal: StoredSeal;
  readonly #stored: HorizonBase;

  static of(books: BooksSource): AuditBase | null {
    const stored = books.base();
    return stored && new AuditBase(stored);
  }

  private constructor(stored: HorizonBase) {
    this.#stored = stored;
    this.seal = this.#sealFrom(this.#need(BasePartKind.seal, 0, stored.sealEpoch));
  }

  get horizon(): Horizon {
    return this.#stored.horizon;
  }

  /**
   * Returns the balance snapshot (seal) with this number, which must be in the archived period.
   * Only the snapshot that ends that period has its `content`.
   */
  sealOf(epoch: number): StoredSeal {
    const { read, sealEpoch } = this.#stored;
    for (let own = epoch; own < sealEpoch; own += 1) {
      const words = read(BasePartKind.seal, 0, own);
      if (words !== null) return this.#sealFrom(words);
    }
    const { seal } = this;
    return {
      ...seal,
      content: baseContentOf(this.#stored, { ...seal, accountCount: seal.accounts }),
    };
  }

  /**
   * Returns the states of up to `count` accounts at the end of the archived period, from account
   * number `first`, which must be a multiple of PART_STATES.
   */
  states(first: number, count: number): Uint32Array {
    const parts: Uint32Array[] = [];
    for (let at = first; at < Math.min(first + count, this.seal.accounts); at += PART_STATES)
      parts.push(this.#need(BasePartKind.states, this.#stored.epoch, at / PART_STATES));
    return concat(parts);
  }

  tile(level: number, number: number): Uint8Array | null {
    const words = this.#stored.read(BasePartKind.tile + level, 0, number);
    return words && bytesOf(words);
  }

  slots(): LoggedEntries {
    const words = this.#need(BasePartKind.slots, 0, 0);
    const end = 2 + AUDIT_RECORD_WORDS;
    const [records, content] = [words.slice(2, end), words.slice(end)];
    return { first: readSafeU64(words, 0), records, contents: [content] };
  }

  get reach(): ArchiveReach {
    const { epoch, time } = this.horizon;
    return { after: this.seal.after, epoch, timeMs: Number((time + NS_PER_MS - 1n) / NS_PER_MS) };
  }

  /**
   * Throws `archived` unless the unit still has the balance snapshot with this number (epoch), and
   * all records after it.
   */
  assertKeeps(epoch: number, advice?: string): void {
    if (epoch <= this.seal.after) throw archived(this.reach, advice);
  }

  /**
   * Throws `archived` if archiving has deleted Merkle hashes that are needed to prove the audit
   * log's root at `size` leaves.
   */
  assertProves(size: number): void {
    const kept = (this.tile(0, Math.floor(size / TILE_HASHES))?.length ?? 0) / HASH_BYTES;
    if (size > this.seal.leaf || size % TILE_HASHES <= kept) return;
    throw archived(this.reach, "give --since a bundle's epochs/checkpoint, and not that of a unit");
  }

  #sealFrom(words: Uint32Array): StoredSeal {
    const { accountCount, ...seal } = readBaseSeal(words);
    return {
      ...seal,
      after: seal.record[body + SealBodyWord.after]!,
      timestamp: readU64(seal.record, body + SealBodyWord.timestamp),
      accounts: accountCount,
      content: new Uint32Array(0),
    };
  }

  #need(kind: number, epoch: number, number: number): Uint32Array {
    const words = this.#stored.read(kind, epoch, number);
    if (words !== null) return words;
    const text = `the books are missing part ${kind}/${epoch}/${number} of their base, perhaps because a newer base has just replaced it; try again, and run verify-books if the error persists`;
    throw new EvenkeelError('unavailable', text);
  }
}

/**
 * Returns the error `archived`, for records that are only in the backup. `advice` says what can be
 * done without the backup.
 */
export function archived({ epoch, timeMs }: ArchiveReach, advice?: string): EvenkeelError {
  const text = `archived: the records up to ${new Date(timeMs).toISOString()} (epoch ${epoch}) are in the backup only; ${advice === undefined ? '' : `${advice}, or `}restore the backup to an older cut and ask that cluster`;
  return new EvenkeelError('archived', text);
}
