/**
 * Restores a unit's database (books) from a backup. A backup is not a copy of database files: it
 * holds the records of the units' audit logs, in increments that each end at a consistent snapshot
 * of all units (cut.ts, block.ts). The records can be checked against signed checkpoints.
 * tools/backup/ stores and checks the files, and docs/reference/storage-formats.md describes them.
 *
 * `Rebuild` replays the records on an empty `LedgerState`, or on that of a base (full) backup, and
 * returns the changes to write to the database. It checks no rules (rebook.ts), so the result does
 * not depend on the release that restores. It throws unless the totals match at each balance
 * snapshot (seal).
 *
 * Records don't describe cross-unit transfers in flight, so an increment also has those of each
 * unit, with its decisions and sequence numbers (crossings.ts). The restored cluster completes them
 * as after any change of leader.
 *
 * Remittance information (a note) that the backup knows to be erased is restored without its text.
 * If the erasure came after the restore point, it is recorded again at the end, so that the new
 * audit log accounts for it.
 *
 * The caller supplies a unit's blocks of records in order, from the first record or from the base
 * backup, and ends with a balance snapshot. All units must end at the same snapshot, or their
 * clearing accounts would disagree.
 */
import { kindAt } from '../audit/log.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { loadState } from '../books/load.ts';
import { slotsAt } from '../entry.ts';
import { Horizon, type HorizonFields } from '../horizon.ts';
import type { RowRing } from '../ids/row-ring.ts';
import { invariant } from '../invariant.ts';
import { AccountWord, FAILED_ID_ROW_WORDS, SealWord } from '../layout.ts';
import { ERASURE_REASON_WORD, ERASURE_WORDS, ErasureReason, isErased, noteKey } from '../note.ts';
import type { CrossingRows } from '../state/channels.ts';
import { restoreEvent } from '../state/events.ts';
import { LOOK_AHEAD_EVENTS } from '../state/look-ahead.ts';
import { eraseNote, restoreNote } from '../state/notes.ts';
import { readSeal } from '../state/seals.ts';
import { LedgerState } from '../state/state.ts';
import { recordRequested } from '../transfers/posting.ts';
import { isZero } from '../u128.ts';
import { bytesOf, copyWords, NO_WORDS, readSafeU64, readU64, WordBuffer } from '../words.ts';
import { type BooksImage, EMPTY_DIGEST, type WriteBatch } from '../write-batch.ts';
import type { BlockWithNotes } from './block.ts';
import { type BackupErasures, erasedNote } from './notes.ts';
import { Rebooking } from './rebook.ts';

/**
 * The Raft term that is stored in a restored unit's database, and in which its Raft log continues.
 */
export const RESTORED_TERM = 1;

const BODY = AuditRecordWord.body;
const NO_CROSSINGS: CrossingRows = { channels: NO_WORDS, opened: NO_WORDS, decisions: NO_WORDS };
/**
 * Options for the ledger state during a restore. They turn off the cache and the Bloom filter of
 * transfer ids, because a restore makes no duplicate checks.
 */
const NO_IDS = { residentTransfersMax: 0, idFilter: { bytesMax: () => 0, windowIds: 1 } };

/**
 * The starting point of a restore from a base (full) backup: the unit's state at the snapshot that
 * the base backup holds.
 */
export interface RebuildStart {
  readonly image: BooksImage;
  /** Number of records in the unit's audit log at the time of the base (full) backup. */
  readonly size: number;
  /** Rows of the transfers that are still pending. */
  readonly pending: Iterable<Uint32Array>;
  /**
   * Remittance texts (notes) of transfers in the full backup that were restored without their
   * content, because a later audit record erases them.
   */
  readonly erased: readonly Uint32Array[];
}

/**
 * Rebuilds a unit's database from a backup by replaying the records of its audit log. The result
 * ends exactly at a balance snapshot (seal), even one in the middle of a Raft entry, whereas a
 * running server stores only whole entries.
 */
export class Rebuild {
  readonly #state: LedgerState;
  readonly #rebooking: Rebooking;
  readonly #failedIds = new WordBuffer();
  readonly #erasures: BackupErasures;
  /**
   * A transfer's remittance text (note) is restored without its content if the backup shows that it
   * was erased, even after the restore point. This has those erasures that the replay has not
   * reached, by note key. They are appended to the restored audit log at the end.
   */
  readonly #toErase = new Map<string, Uint32Array>();
  #leaf = 0;
  /**
   * Synthetic Raft index. Each batch of changes written to the database counts as 1 entry, because
   * a batch must advance the stored index.
   */
  #index = 0;
  /**
   * The content of the last replayed record if that was a balance snapshot (seal), and otherwise
   * null. A restore may end only at such a record.
   */
  #lastSeal: Uint32Array | null = null;

  /** `hashSeed` seeds the in-memory hash tables, and affects no result. */
  constructor(unit: number, hashSeed: number, erasures: BackupErasures, start?: RebuildStart) {
    this.#erasures = erasures;
    this.#state = new LedgerState({ unit, hashSeed, ...NO_IDS });
    this.#rebooking = new Rebooking(this.#state, start?.pending ?? []);
    if (start === undefined) return;
    const { seals } = this.#state;
    loadState(this.#state, start.image);
    this.#leaf = start.size;
    this.#index = start.image.index;
    this.#lastSeal = seals.find(seals.epoch) as Uint32Array;
    for (const note of start.erased) this.#oweErasure(note);
  }

  /**
   * Replays the backup's next block of audit records, and returns the changes to write to the
   * database in one transaction.
   */
  add({ records, contents, zeroVoids, notes }: BlockWithNotes): WriteBatch {
    let [content, zeroVoid, note, prefetchedTo] = [0, 0, 0, 0];
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS, this.#leaf += 1) {
      const kind = kindAt(records, at);
      this.#lastSeal = null;
      if (kind === RECORD_KIND.note) {
        this.#addNote(notes[note++]!);
        continue;
      }
      if (kind !== RECORD_KIND.transfer) {
        const hasContent = kind === RECORD_KIND.seal || kind === RECORD_KIND.slots;
        const record = records.subarray(at, at + AUDIT_RECORD_WORDS);
        this.#addEvent(kind, record, hasContent ? contents[content++]!.slice() : null);
        continue;
      }
      if (at >= prefetchedTo) prefetchedTo = this.#prefetch(records, at);
      this.#rebooking.book(records, at);
      const isZeroVoid = zeroVoids[zeroVoid] === at;
      if (isZeroVoid) zeroVoid += 1;
      const requested = at + AuditRecordWord.requested;
      if (isZeroVoid || !isZero(records, requested))
        recordRequested(this.#state, records, requested);
    }
    return this.#takeBatch(this.#index + 1, 0n, NO_CROSSINGS);
  }

  /**
   * Ends the restore, and returns the last changes to write to the database, with the cross-unit
   * transfers in flight (`crossings`) and the Raft membership. The last record must have been a
   * balance snapshot (seal), from whose Raft index and time the unit continues.
   */
  finish(crossings: CrossingRows, membership: Uint8Array): WriteBatch {
    const seal = this.#seal;
    const time = { lo: seal[SealWord.timestamp]!, hi: seal[SealWord.timestamp + 1]! };
    for (const erasure of this.#toErase.values()) eraseNote(this.#state, erasure, 0, time);
    return { ...this.#lastWriteBatch(crossings), membership };
  }

  /**
   * Ends a rebuild whose result will become a full (base) backup instead of a running unit. Returns
   * the last changes to write to the database. They mark all transfers up to the last replayed
   * balance snapshot as archived (`horizon`), and add no record after that snapshot.
   */
  finishAt(horizon: Omit<HorizonFields, 'row'>): WriteBatch {
    const { lastRowLo, lastRowHi } = this.#state;
    const row = readU64(Uint32Array.of(lastRowLo, lastRowHi), 0);
    return {
      ...this.#lastWriteBatch(NO_CROSSINGS),
      horizon: Horizon.of({ ...horizon, row }).words,
    };
  }

  /**
   * Prefetches the accounts of the records from `at` on into the CPU cache, and returns the offset after
   * them. Records that are no transfers only cause useless reads.
   */
  #prefetch(records: Uint32Array, at: number): number {
    const count = Math.min(LOOK_AHEAD_EVENTS, (records.length - at) / AUDIT_RECORD_WORDS);
    this.#state.lookAhead.fill(this.#state, records, at + BODY, count, AUDIT_RECORD_WORDS);
    return at + count * AUDIT_RECORD_WORDS;
  }

  get #seal(): Uint32Array {
    invariant(this.#lastSeal !== null, 'the records do not end with a seal');
    return this.#lastSeal;
  }

  #lastWriteBatch(crossings: CrossingRows): WriteBatch {
    const index = Math.max(this.#index + 1, readSafeU64(this.#seal, SealWord.index));
    return this.#takeBatch(index, readSeal(this.#seal).timestamp, crossings);
  }

  #addNote(stored: Uint32Array): void {
    const isGone = isErased(stored, 0) || this.#erasures.erases(stored, this.#leaf);
    const note = isGone ? erasedNote(stored, 0) : stored;
    restoreNote(this.#state, note);
    if (isGone) this.#oweErasure(note);
  }

  #oweErasure(note: Uint32Array): void {
    const erasure = note.slice(0, ERASURE_WORDS);
    erasure[ERASURE_REASON_WORD] = ErasureReason.requested;
    this.#toErase.set(noteKey(note, 0), erasure);
  }

  #addEvent(kind: number, record: Uint32Array, content: Uint32Array | null): void {
    const state = this.#state;
    switch (kind) {
      case RECORD_KIND.account: {
        const timestamp = BODY + AccountWord.timestamp;
        state.accounts.create(record, BODY, record[timestamp]!, record[timestamp + 1]!);
        break;
      }
      case RECORD_KIND.burnt: {
        const row = this.#failedIds.addRow(FAILED_ID_ROW_WORDS);
        copyWords(record, BODY, this.#failedIds.words, row, FAILED_ID_ROW_WORDS);
        break;
      }
      case RECORD_KIND.slots:
        state.slots = slotsAt(content!, 0);
        break;
      case RECORD_KIND.rules:
        state.ruleVersion = record[BODY]!;
        break;
      case RECORD_KIND.keys:
        state.keyGeneration = record[BODY]!;
        break;
      case RECORD_KIND.seal:
        this.#addSeal(content!);
        break;
      case RECORD_KIND.erasure:
        this.#toErase.delete(noteKey(record, BODY));
        eraseNote(state, record, BODY);
        return;
    }
    restoreEvent(state, kind, record, content);
  }

  #addSeal(seal: Uint32Array): void {
    const { accounts, seals } = this.#state;
    const differs = Buffer.compare(bytesOf(accounts.totals.copy()), bytesOf(readSeal(seal).totals));
    invariant(differs === 0, 'the records do not add up to the totals of their seal');
    seals.add(seal);
    this.#lastSeal = seal;
  }

  #takeBatch(index: number, lastTimestamp: bigint, crossings: CrossingRows): WriteBatch {
    const state = this.#state;
    const afterIndex = this.#index;
    this.#index = index;
    return {
      unit: state.unit,
      afterIndex,
      throughIndex: index,
      throughTerm: RESTORED_TERM,
      lastTimestamp,
      // The digest shows whether replicas have applied the same entries, and the restored replicas
      // have applied none.
      digest: EMPTY_DIGEST,
      ruleVersion: state.ruleVersion,
      membership: null,
      slots: state.slots?.slice() ?? null,
      ...state.accounts.takeChanged(),
      transfers: takeAll(state.ids.rows),
      pendings: state.pendings.take(),
      requested: takeAll(state.requested),
      history: state.history.take(),
      failedIds: this.#failedIds.take(),
      ...crossings,
      closed: NO_WORDS,
      seals: state.seals.takeDirty(),
      events: state.events.rows.take(),
      notes: state.notes.take(),
      keyGeneration: state.keyGeneration,
    };
  }
}

function takeAll(ring: RowRing): Uint32Array {
  const rows = ring.copyFrom(ring.begin);
  ring.dropThrough(ring.end);
  return rows;
}
