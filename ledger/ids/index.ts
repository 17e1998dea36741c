import { invariant } from '../invariant.ts';

/** Words per hash table slot: the id's hash, then its value. The value 0 marks an empty slot. */
const SLOT_WORDS = 2;
const CAPACITY_MIN = 64;
/**
 * Tombstone in the old table during an incremental resize. It keeps probe sequences intact after an
 * entry has been moved or removed.
 */
const MOVED = -1;
/**
 * Old slots migrated per change during an incremental resize: twice what is needed to finish before
 * the new table fills up.
 */
const SLOTS_PER_STEP = 8;

/** The slot number that means "not found". */
export const NONE = -1;
/** Slots of the old table during a resize are numbered from this value downwards. */
const OLD_SLOTS = -2;

/**
 * A hash table from the hashes of 128-bit ids to int32 values other than 0 and -1. It stores no
 * ids, which keeps it small: the caller iterates over the slots of a hash and compares. It uses
 * linear probing with backward-shift deletion, and resizes incrementally, so it never pauses. A
 * slot number is valid until the next change.
 */
export class IdIndex {
  readonly #seed: number;
  #slots = new Int32Array(CAPACITY_MIN * SLOT_WORDS);
  #mask = CAPACITY_MIN - 1;
  /**
   * The old table during an incremental resize, and otherwise null. `#oldNext` is its first slot
   * that is not yet migrated.
   */
  #old: Int32Array | null = null;
  #oldMask = 0;
  #oldNext = 0;
  #size = 0;

  constructor(hashSeed: number) {
    this.#seed = hashSeed | 0;
  }

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#slots.byteLength + (this.#old?.byteLength ?? 0);
  }

  hashOf(words: Uint32Array, at: number): number {
    return hashId(this.#seed, words, at);
  }

  /** Returns the first slot with this hash, or NONE. */
  first(hash: number): number {
    return this.#search(hash, hash & this.#mask);
  }

  /** Returns the next slot with this hash, or NONE. */
  next(hash: number, slot: number): number {
    if (slot <= OLD_SLOTS) return this.#searchOld(hash, (OLD_SLOTS - slot + 1) & this.#oldMask);
    return this.#search(hash, (slot + 1) & this.#mask);
  }

  valueAt(slot: number): number {
    if (slot >= 0) return this.#slots[slot * SLOT_WORDS + 1]!;
    return this.#old![(OLD_SLOTS - slot) * SLOT_WORDS + 1]!;
  }

  /** Prefetches the hash's home slot into the CPU cache. */
  touch(hash: number): number {
    return this.#slots[(hash & this.#mask) * SLOT_WORDS]!;
  }

  /** Sizes an empty index for `size` entries, so that it need not grow. */
  reserve(size: number): void {
    invariant(this.#size === 0 && this.#old === null, 'an index was resized while in use');
    let capacity = CAPACITY_MIN;
    while (size * 2 >= capacity) capacity *= 2;
    this.#slots = new Int32Array(capacity * SLOT_WORDS);
    this.#mask = capacity - 1;
  }

  /** Adds an entry for an id that is not yet in the index. */
  add(hash: number, value: number): void {
    // Keep the table at most half full, so that probes stay short and end at an empty slot.
    if ((this.#size + 1) * 2 > this.#mask) this.#grow();
    if (this.#old !== null) this.#step(this.#old);
    insert(this.#slots, this.#mask, hash, value);
    this.#size += 1;
  }

  /** Returns the slot that has this hash and this value, or NONE. */
  slotWith(hash: number, value: number): number {
    let slot = this.first(hash);
    while (slot !== NONE && this.valueAt(slot) !== value) slot = this.next(hash, slot);
    return slot;
  }

  replaceAt(slot: number, value: number): void {
    invariant(slot !== NONE, 'an id to replace is not known');
    if (slot >= 0) this.#slots[slot * SLOT_WORDS + 1] = value;
    else this.#old![(OLD_SLOTS - slot) * SLOT_WORDS + 1] = value;
  }

  removeAt(slot: number): void {
    invariant(slot !== NONE, 'an id to remove is not known');
    if (slot >= 0) closeHole(this.#slots, this.#mask, slot);
    else this.#old![(OLD_SLOTS - slot) * SLOT_WORDS + 1] = MOVED;
    this.#size -= 1;
    if (this.#old !== null) this.#step(this.#old);
  }

  #search(hash: number, from: number): number {
    const slots = this.#slots;
    const mask = this.#mask;
    let probe = from;
    while (slots[probe * SLOT_WORDS + 1] !== 0) {
      if (slots[probe * SLOT_WORDS] === hash) return probe;
      probe = (probe + 1) & mask;
    }
    return this.#old === null ? NONE : this.#searchOld(hash, hash & this.#oldMask);
  }

  #searchOld(hash: number, from: number): number {
    const old = this.#old!;
    let probe = from;
    while (old[probe * SLOT_WORDS + 1] !== 0) {
      const isHere = old[probe * SLOT_WORDS] === hash && old[probe * SLOT_WORDS + 1] !== MOVED;
      if (isHere) return OLD_SLOTS - probe;
      probe = (probe + 1) & this.#oldMask;
    }
    return NONE;
  }

  #grow(): void {
    // SLOTS_PER_STEP guarantees that a resize has finished before the next is needed.
    invariant(this.#old === null, 'an index grew before it had moved all of its ids');
    this.#old = this.#slots;
    this.#oldMask = this.#mask;
    this.#oldNext = 0;
    const capacity = (this.#mask + 1) * 2;
    this.#slots = new Int32Array(capacity * SLOT_WORDS);
    this.#mask = capacity - 1;
  }

  #step(old: Int32Array): void {
    const end = Math.min(this.#oldNext + SLOTS_PER_STEP, this.#oldMask + 1);
    for (let slot = this.#oldNext * SLOT_WORDS; slot < end * SLOT_WORDS; slot += SLOT_WORDS) {
      const value = old[slot + 1]!;
      if (value === 0 || value === MOVED) continue;
      insert(this.#slots, this.#mask, old[slot]!, value);
      old[slot + 1] = MOVED;
    }
    this.#oldNext = end;
    if (end > this.#oldMask) this.#old = null;
  }
}

function insert(slots: Int32Array, mask: number, hash: number, value: number): void {
  let probe = hash & mask;
  while (slots[probe * SLOT_WORDS + 1] !== 0) probe = (probe + 1) & mask;
  slots[probe * SLOT_WORDS] = hash;
  slots[probe * SLOT_WORDS + 1] = value;
}

/**
 * Backward-shift deletion: moves later entries of the probe sequence into the hole, so that no
 * search ends early.
 */
function closeHole(slots: Int32Array, mask: number, at: number): void {
  let hole = at;
  for (let probe = (hole + 1) & mask; slots[probe * SLOT_WORDS + 1] !== 0;) {
    const from = probe * SLOT_WORDS;
    const wanted = slots[from]! & mask;
    // An entry may move only if the hole is not before its home slot.
    if (((probe - wanted) & mask) >= ((probe - hole) & mask)) {
      slots[hole * SLOT_WORDS] = slots[from]!;
      slots[hole * SLOT_WORDS + 1] = slots[from + 1]!;
      hole = probe;
    }
    probe = (probe + 1) & mask;
  }
  slots[hole * SLOT_WORDS] = 0;
  slots[hole * SLOT_WORDS + 1] = 0;
}

/**
 * Seeded hash of a 128-bit id. Each word goes through 2 multiply-mix rounds: with 1, a flipped top
 * bit would pass through for every seed, and ids could be chosen to collide. The halves are mixed
 * independently, so the CPU overlaps them.
 */
export function hashId(seed: number, words: Uint32Array, at: number): number {
  const low = mixWord(mixWord(seed, words[at]!), words[at + 1]!);
  const high = mixWord(mixWord(~seed, words[at + 2]!), words[at + 3]!);
  return mixWord(low, high) | 0;
}

/** Mixes one word into a hash, by 2 multiply-mix rounds. */
export function mixWord(hash: number, word: number): number {
  let mixed = Math.imul(hash + word, 0x9e37_79b1);
  mixed ^= mixed >>> 16;
  mixed = Math.imul(mixed, 0x85eb_ca6b);
  return mixed ^ (mixed >>> 15);
}
