import {
  DECISION_ROW_WORDS,
  OPEN_ROW_WORDS,
  SEAL_HEADER_WORDS,
  SEAL_PART_WORDS,
  SEAL_ROW_WORDS,
  SEALS_KEPT,
  SealRowWord,
  SealWord,
  TOTAL_ROW_WORDS,
} from '../layout.ts';
import { readU64 } from '../words.ts';
import type { CrossingRows } from './channels.ts';

/**
 * A seal shows what the unit was at the end of one of its newest epochs. Messages between units
 * carry their sender's epoch, and whoever gets one of a later epoch than its own seals first, then
 * acts. So no unit's seal of an epoch shows what came out of another unit after that one's seal,
 * and all together are one consistent cut. sim/check/trial-balances.ts proves it.
 */
export class Seals {
  /** The epoch is 0 while nothing was ever sealed. */
  epoch = 0;
  /** The oldest seal comes first. */
  #kept: Uint32Array[] = [];
  /** These seals were made since the last fold. */
  #fresh: Uint32Array[] = [];
  /**
   * A seal lists only the crossings that move money, and a backup needs all of them. These are kept
   * in memory alone, by the epoch of their seal, for a backup asks right after it has sealed.
   */
  readonly crossings = new Map<number, CrossingRows>();

  get freshBytes(): number {
    return bytesOf(this.#fresh);
  }

  get bytes(): number {
    const crossings = [...this.crossings.values()].flatMap((rows) => Object.values(rows));
    return bytesOf([...this.#kept, ...crossings]);
  }

  /** Makes this the newest seal. */
  add(seal: Uint32Array): void {
    this.epoch = seal[SealWord.epoch]!;
    this.#fresh.push(seal);
    this.#keep(seal);
  }

  /**
   * Returns the first seal at or after that epoch. It may be yet to come (null), or no longer kept
   * ('gone').
   */
  find(epoch: number): Uint32Array | 'gone' | null {
    if (epoch > this.epoch) return null;
    const seal = this.#kept.find((kept) => kept[SealWord.epoch]! >= epoch)!;
    return seal[SealWord.after]! < epoch ? seal : 'gone';
  }

  /** Returns the SEAL rows for the books. */
  takeFresh(): Uint32Array {
    const rows = joinRows(this.#fresh.slice(-SEALS_KEPT).map((seal) => cut(seal)));
    this.#fresh = [];
    return rows;
  }

  load(rows: Uint32Array): void {
    for (let at = 0; at < rows.length; ) {
      const parts = rows[at + SealRowWord.parts]!;
      const seal = new Uint32Array(parts * SEAL_PART_WORDS);
      for (let part = 0; part < parts; part += 1, at += SEAL_ROW_WORDS) {
        const words = at + SealRowWord.words;
        seal.set(rows.subarray(words, words + SEAL_PART_WORDS), part * SEAL_PART_WORDS);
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

export interface Seal {
  readonly epoch: number;
  /** This is in ns (SealWord). */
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
 * Returns the SEAL rows that the books keep, of those that they have and those that come, ascending
 * by epoch.
 */
export function newestSeals(before: Uint32Array, added: Uint32Array): Uint32Array {
  if (added.length === 0) return before;
  const rows = joinRows([before, added]);
  let from = rows.length;
  for (let kept = 0; from > 0 && kept < SEALS_KEPT; kept += 1) {
    from -= rows[from - SEAL_ROW_WORDS + SealRowWord.parts]! * SEAL_ROW_WORDS;
  }
  return rows.slice(from);
}

function cut(seal: Uint32Array): Uint32Array {
  const parts = seal.length / SEAL_PART_WORDS;
  const rows = new Uint32Array(parts * SEAL_ROW_WORDS);
  for (let part = 0; part < parts; part += 1) {
    const at = part * SEAL_ROW_WORDS;
    rows[at + SealRowWord.epoch] = seal[SealWord.epoch]!;
    rows[at + SealRowWord.part] = part;
    rows[at + SealRowWord.parts] = parts;
    const from = part * SEAL_PART_WORDS;
    rows.set(seal.subarray(from, from + SEAL_PART_WORDS), at + SealRowWord.words);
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
