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
import { readU64 } from '../words.ts';
import type { CrossingRows } from './channels.ts';

/**
 * A unit's most recent seals: snapshots of its totals and open cross-unit transfers at numbered
 * epochs. Together, all units' seals of an epoch form a Chandy-Lamport snapshot. Messages between
 * units carry the sender's epoch, and a unit seals before it acts on one from a later epoch. So no
 * seal includes an effect whose cause is missing from another. sim/check/trial-balances.ts checks
 * this.
 */
export class Seals {
  /** The last epoch that was sealed (snapshotted), or 0 if none was. */
  epoch = 0;
  /** The retained seals (packed snapshots), oldest first. */
  #kept: Uint32Array[] = [];
  /** The seals (packed snapshots) made since the last write batch. */
  #dirty: Uint32Array[] = [];
  /**
   * The complete state of cross-unit transfers at each retained seal, by epoch. A backup needs it,
   * because a seal lists only those that move money. Kept only in memory, because a backup reads it
   * right after sealing.
   */
  readonly crossings = new Map<number, CrossingRows>();

  get dirtyBytes(): number {
    return bytesOf(this.#dirty);
  }

  get bytes(): number {
    const crossings = [...this.crossings.values()].flatMap((rows) => Object.values(rows));
    return bytesOf([...this.#kept, ...crossings]);
  }

  /** Adds a packed seal (snapshot) as the newest, and advances `epoch` to it. */
  add(seal: Uint32Array): void {
    this.epoch = seal[SealWord.epoch]!;
    this.#dirty.push(seal);
    this.#keep(seal);
  }

  /**
   * Returns the seal (snapshot) that serves for `epoch`: the first at or after it. Null if the
   * epoch is not sealed yet, and 'gone' if its seal is no longer kept.
   */
  find(epoch: number): Uint32Array | 'gone' | null {
    if (epoch > this.epoch) return null;
    const seal = this.#kept.find((kept) => kept[SealWord.epoch]! >= epoch)!;
    return seal[SealWord.after]! < epoch ? seal : 'gone';
  }

  /** Returns the seals (snapshots) made since the last call, as SEAL rows for a write batch. */
  takeDirty(): Uint32Array {
    const rows = joinRows(this.#dirty.slice(-SEALS_KEPT).map((seal) => toRows(seal)));
    this.#dirty = [];
    return rows;
  }

  load(rows: Uint32Array): void {
    for (let at = 0; at < rows.length; ) {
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
 * A parsed seal: a unit's totals, open cross-unit transfers and unacknowledged bookings at an
 * epoch.
 */
export interface Seal {
  readonly epoch: number;
  /** Time (ns) of the seal. It includes exactly the events with a lower timestamp. */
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
 * Appends the SEAL rows `added` to `before`, and returns the rows of only the newest SEALS_KEPT
 * seals (epoch snapshots).
 */
export function newestSeals(before: Uint32Array, added: Uint32Array): Uint32Array {
  if (added.length === 0) return before;
  const rows = joinRows([before, added]);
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

export function joinRows(all: readonly Uint32Array[]): Uint32Array {
  const rows = new Uint32Array(all.reduce((length, one) => length + one.length, 0));
  let at = 0;
  for (const one of all) {
    rows.set(one, at);
    at += one.length;
  }
  return rows;
}

function bytesOf(seals: readonly Uint32Array[]): number {
  return seals.reduce((bytes, { byteLength }) => bytes + byteLength, 0);
}
