import {
  DECISION_ROW_WORDS,
  OPEN_ROW_WORDS,
  SEAL_CHUNK_WORDS,
  SEAL_HEADER_WORDS,
  SEAL_ROW_WORDS,
  SEALS_KEPT,
  SealRowWord,
  SealWord,
  TOTAL_ROW_WORDS,
} from '../layout.ts';
import { concat, readU64 } from '../words.ts';
import type { CrossingRows } from './channels.ts';

/**
 * A unit's most recent balance snapshots (seals), each with its summed balances and in-flight
 * cross-unit transfers. All units' snapshots with the same number (epoch) form a Chandy-Lamport
 * snapshot: messages between units carry the sender's number, and a unit takes that snapshot before
 * it acts on one. So no snapshot includes an effect whose cause is missing from another.
 * sim/check/trial-balances.ts checks this.
 */
export class Seals {
  /**
   * Number of the latest cluster-wide snapshot for which this unit has recorded its balances, or 0.
   */
  epoch = 0;
  /** The unit's most recent balance snapshots in packed form, oldest first. */
  #kept: Uint32Array[] = [];
  /** The packed balance snapshots that have not been collected for the database yet. */
  #dirty: Uint32Array[] = [];
  /**
   * The complete two-phase commit state at each retained balance snapshot, by snapshot number. A
   * backup needs it, because the snapshot itself lists only what moves money. Kept only in memory,
   * because a backup reads it right after the snapshot.
   */
  readonly crossings = new Map<number, CrossingRows>();

  get dirtyBytes(): number {
    return bytesOf(this.#dirty);
  }

  get bytes(): number {
    const crossings = [...this.crossings.values()].flatMap((rows) => Object.values(rows));
    return bytesOf([...this.#kept, ...crossings]);
  }

  /**
   * Adds a packed balance snapshot as the newest, and advances the current snapshot number
   * (`epoch`) to it.
   */
  add(seal: Uint32Array): void {
    this.epoch = seal[SealWord.epoch]!;
    this.#dirty.push(seal);
    this.#keep(seal);
  }

  /**
   * Returns the unit's balances for the cluster-wide snapshot number `epoch`. A unit may skip
   * numbers, so that is its first snapshot at or after it. Null if none is taken yet, and 'gone' if
   * it is too old to be kept.
   */
  find(epoch: number): Uint32Array | 'gone' | null {
    if (epoch > this.epoch) return null;
    const seal = this.#kept.find((kept) => kept[SealWord.epoch]! >= epoch)!;
    return seal[SealWord.after]! < epoch ? seal : 'gone';
  }

  /**
   * Returns the balance snapshots taken since the last call, split into fixed-size rows for the
   * database.
   */
  takeDirty(): Uint32Array {
    const rows = concat(this.#dirty.slice(-SEALS_KEPT).map((seal) => toRows(seal)));
    this.#dirty = [];
    return rows;
  }

  load(rows: Uint32Array): void {
    for (let at = 0; at < rows.length;) {
      const chunks = rows[at + SealRowWord.chunks]!;
      const seal = new Uint32Array(chunks * SEAL_CHUNK_WORDS);
      for (let chunk = 0; chunk < chunks; chunk += 1, at += SEAL_ROW_WORDS) {
        const words = at + SealRowWord.words;
        seal.set(rows.subarray(words, words + SEAL_CHUNK_WORDS), chunk * SEAL_CHUNK_WORDS);
      }
      this.epoch = seal[SealWord.epoch]!;
      this.#keep(seal);
    }
  }

  #keep(seal: Uint32Array): void {
    this.#kept.push(seal);
    if (this.#kept.length > SEALS_KEPT) this.crossings.delete(this.#kept.shift()![SealWord.epoch]!);
  }
}

/**
 * One unit's share of the cluster-wide snapshot number `epoch`, as packed rows: its summed balances
 * (`totals`), its in-flight cross-unit transfers (`opened`), and the commits that other units have
 * not acknowledged (`decisions`).
 */
export interface Seal {
  readonly epoch: number;
  /**
   * The unit's clock (ns) at the balance snapshot, which includes exactly the operations applied
   * before then. A later import may still have a lower timestamp.
   */
  readonly timestamp: bigint;
  readonly totals: Uint32Array;
  readonly opened: Uint32Array;
  readonly decisions: Uint32Array;
}

export function readSeal(words: Uint32Array): Seal {
  const openedAt = SEAL_HEADER_WORDS + words[SealWord.totalCount]! * TOTAL_ROW_WORDS;
  const decisionsAt = openedAt + words[SealWord.openCount]! * OPEN_ROW_WORDS;
  const end = decisionsAt + words[SealWord.decisionCount]! * DECISION_ROW_WORDS;
  return {
    epoch: words[SealWord.epoch]!,
    timestamp: readU64(words, SealWord.timestamp),
    totals: words.subarray(SEAL_HEADER_WORDS, openedAt),
    opened: words.subarray(openedAt, decisionsAt),
    decisions: words.subarray(decisionsAt, end),
  };
}

/**
 * Concatenates two lists of stored balance snapshots (seals), each snapshot in one or more rows,
 * and returns the rows of only the newest SEALS_KEPT.
 */
export function newestSeals(before: Uint32Array, added: Uint32Array): Uint32Array {
  if (added.length === 0) return before;
  const rows = concat([before, added]);
  let from = rows.length;
  for (let kept = 0; from > 0 && kept < SEALS_KEPT; kept += 1) {
    from -= rows[from - SEAL_ROW_WORDS + SealRowWord.chunks]! * SEAL_ROW_WORDS;
  }
  return rows.slice(from);
}

function toRows(seal: Uint32Array): Uint32Array {
  const chunks = seal.length / SEAL_CHUNK_WORDS;
  const rows = new Uint32Array(chunks * SEAL_ROW_WORDS);
  for (let chunk = 0; chunk < chunks; chunk += 1) {
    const at = chunk * SEAL_ROW_WORDS;
    rows[at + SealRowWord.epoch] = seal[SealWord.epoch]!;
    rows[at + SealRowWord.chunk] = chunk;
    rows[at + SealRowWord.chunks] = chunks;
    const from = chunk * SEAL_CHUNK_WORDS;
    rows.set(seal.subarray(from, from + SEAL_CHUNK_WORDS), at + SealRowWord.words);
  }
  return rows;
}

function bytesOf(seals: readonly Uint32Array[]): number {
  return seals.reduce((bytes, { byteLength }) => bytes + byteLength, 0);
}
