/**
 * A backup is not a copy of database files. It holds the records of the units' audit logs, in cuts
 * that each end at the seals of one epoch (cut.ts, block.ts). Those seals are one consistent cut
 * over all units, and the records can be checked against signed checkpoints. This folder has the
 * format of a cut and turns records back into books. tools/backup/ stores and checks the files.
 *
 * `Rebuild` books the records on an empty `LedgerState`, or on that of a base, with the same steps
 * that booked them first, and gives folds that any books can commit. It tests no rule (rebook.ts): the log holds
 * only what was allowed, so the outcome does not depend on the rules of the release that restores.
 * At each seal the totals must equal those in the seal, or it throws.
 *
 * Records don't tell all that a unit knew of transfers to other units. So a cut also has each
 * unit's open crossings, decisions and sequence numbers as of the seal. crossings.ts keeps the
 * decisions that may be asked for again, and the restored cluster completes what was open, as after
 * any change of leader.
 *
 * A note that the backup knows to be erased is restored without its text. If that erasure came after
 * the cut, it is recorded again behind the last seal, so that the new log accounts for it.
 *
 * The caller gives a unit's blocks in order from the first record on, or from the base on, ends with a seal, and takes
 * all units to the same epoch. Otherwise their clearing accounts would not agree.
 * docs/reference/storage-formats.md describes the files.
 */
import { kindAt } from '../audit/log.ts';
import { bytesOf } from '../audit/sum-node.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { loadState } from '../books/load.ts';
import { slotsAt } from '../entry.ts';
import { Horizon, type HorizonFields } from '../horizon.ts';
import type { RowRing } from '../ids/row-ring.ts';
import { invariant } from '../invariant.ts';
import { AccountWord, FAILED_ID_ROW_WORDS, SealWord } from '../layout.ts';
import { ERASURE_REASON_WORD, ERASURE_WORDS, ErasureReason, isErased, noteKey } from '../note.ts';
import type { CrossingRows } from '../state/channels.ts';
import { noteRecord } from '../state/events.ts';
import { eraseNote, restoreNote } from '../state/notes.ts';
import { readSeal } from '../state/seals.ts';
import { LedgerState } from '../state/state.ts';
import { noteRequested } from '../transfers/posting.ts';
import { isZero } from '../u128.ts';
import { copyWords, readSafeU64, readU64, WordBuffer } from '../words.ts';
import { type BooksImage, EMPTY_DIGEST, type WriteBatch } from '../write-batch.ts';
import type { BlockWithNotes } from './block.ts';
import { type Erasures, erasedNote } from './notes.ts';
import { Rebooking } from './rebook.ts';

/** The log of a restored unit begins in this term, behind its books. */
export const RESTORED_TERM = 1;

const BODY = AuditRecordWord.body;
const NO_ROWS = new Uint32Array(0);
const NO_CROSSINGS: CrossingRows = { channels: NO_ROWS, opened: NO_ROWS, decisions: NO_ROWS };
/** No id is looked up, so none is kept in memory. */
const NO_IDS = { residentTransfersMax: 0, idFilter: { bytesMax: 0, windowIds: 1 } };

/** Books that were made of a base, and end with its seal. */
export interface RebuildStart {
  readonly image: BooksImage;
  /** The unit's log has so many leaves. */
  readonly size: number;
  /** These are the rows of the transfers that are still pending. */
  readonly pending: Iterable<Uint32Array>;
  /** These kept notes are erased after the base, and the books got them without their texts. */
  readonly erased: readonly Uint32Array[];
}

/**
 * Makes a unit's books anew from the records of its audit log. They end exactly at a seal, even
 * where the unit reached that in the middle of an entry, as no books of a running server do.
 */
export class Rebuild {
  readonly #state: LedgerState;
  readonly #rebooking: Rebooking;
  readonly #burnt = new WordBuffer();
  readonly #erasures: Erasures;
  /** These notes were restored without their texts, and no record has erased them so far. */
  readonly #toErase = new Map<string, Uint32Array>();
  #leaf = 0;
  /** Folds count as entries, for each must advance the books. */
  #index = 0;
  /** This is null unless the last record was a seal. */
  #lastSeal: Uint32Array | null = null;

  /** `hashSeed` is that of MachineOptions, and decides no result. */
  constructor(unit: number, hashSeed: number, erasures: Erasures, start?: RebuildStart) {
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

  /** Takes the next records, and gives what the books get of them. */
  add({ records, contents, zeroVoids, notes }: BlockWithNotes): WriteBatch {
    let [content, zeroVoid, note] = [0, 0, 0];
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
      this.#rebooking.book(records, at);
      const isZeroVoid = zeroVoids[zeroVoid] === at;
      if (isZeroVoid) zeroVoid += 1;
      const requested = at + AuditRecordWord.requested;
      if (isZeroVoid || !isZero(records, requested)) noteRequested(this.#state, records, requested);
    }
    return this.#fold(this.#index + 1, 0n, NO_CROSSINGS);
  }

  /**
   * Gives the last fold, once the records have ended with a seal. The unit goes on from the index
   * and the time of that seal.
   */
  finish(crossings: CrossingRows, membership: Uint8Array): WriteBatch {
    const seal = this.#seal;
    const time = { lo: seal[SealWord.timestamp]!, hi: seal[SealWord.timestamp + 1]! };
    for (const erasure of this.#toErase.values()) eraseNote(this.#state, erasure, 0, time);
    return { ...this.#lastWriteBatch(crossings), membership };
  }

  /** Gives the last fold of books that are to become a base. Nothing follows their seal. */
  finishAt(horizon: Omit<HorizonFields, 'row'>): WriteBatch {
    const { lastRowLo, lastRowHi } = this.#state;
    const row = readU64(Uint32Array.of(lastRowLo, lastRowHi), 0);
    return {
      ...this.#lastWriteBatch(NO_CROSSINGS),
      horizon: Horizon.of({ ...horizon, row }).words,
    };
  }

  get #seal(): Uint32Array {
    invariant(this.#lastSeal !== null, 'the records do not end with a seal');
    return this.#lastSeal;
  }

  #lastWriteBatch(crossings: CrossingRows): WriteBatch {
    const index = Math.max(this.#index + 1, readSafeU64(this.#seal, SealWord.index));
    return this.#fold(index, readSeal(this.#seal).timestamp, crossings);
  }

  #addNote(stored: Uint32Array): void {
    const isGone = isErased(stored, 0) || this.#erasures.cover(stored, this.#leaf);
    const note = isGone ? erasedNote(stored, 0) : stored;
    restoreNote(this.#state, note);
    if (isGone) this.#oweErasure(note);
  }

  #oweErasure(note: Uint32Array): void {
    const erasure = note.slice(0, ERASURE_WORDS);
    erasure[ERASURE_REASON_WORD] = ErasureReason.asked;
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
        const row = this.#burnt.addRow(FAILED_ID_ROW_WORDS);
        copyWords(record, BODY, this.#burnt.words, row, FAILED_ID_ROW_WORDS);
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
    noteRecord(state, kind, record, content);
  }

  #addSeal(seal: Uint32Array): void {
    const { accounts, seals } = this.#state;
    const differs = Buffer.compare(bytesOf(accounts.totals.copy()), bytesOf(readSeal(seal).totals));
    invariant(differs === 0, 'the records do not add up to the totals of their seal');
    seals.add(seal);
    this.#lastSeal = seal;
  }

  #fold(index: number, lastTimestamp: bigint, crossings: CrossingRows): WriteBatch {
    const state = this.#state;
    const afterIndex = this.#index;
    this.#index = index;
    return {
      unit: state.unit,
      afterIndex,
      throughIndex: index,
      throughTerm: RESTORED_TERM,
      lastTimestamp,
      // The digest tells whether replicas apply the same entries, and the new ones have had none.
      digest: EMPTY_DIGEST,
      ruleVersion: state.ruleVersion,
      membership: null,
      slots: state.slots?.slice() ?? null,
      ...state.accounts.takeChanged(),
      transfers: takeAll(state.ids.rows),
      pendings: state.pendings.take(),
      requested: takeAll(state.requested),
      history: state.history.take(),
      failedIds: this.#burnt.take(),
      ...crossings,
      closed: NO_ROWS,
      seals: state.seals.takeFresh(),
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
