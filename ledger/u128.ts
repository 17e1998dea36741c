import { invariant } from './invariant.ts';

// Arithmetic on unsigned 128-bit numbers, stored as 4 words (limbs), least significant first, and
// changed in place. Hot paths add limbs as signed 32-bit integers, which V8 keeps in registers. The
// carry is then the majority of the top bits of both addends and the inverted sum.

const LIMB_MAX = 0xffff_ffff;
const LIMB = 0x1_0000_0000;

export function isZero(words: Uint32Array, at: number): boolean {
  return (words[at]! | words[at + 1]! | words[at + 2]! | words[at + 3]!) === 0;
}

/** Whether the high 64 bits of the u128 at `at` are all ones. */
export function isHighHalfMax(words: Uint32Array, at: number): boolean {
  return (words[at + 2]! & words[at + 3]!) === -1;
}

export function isMax(words: Uint32Array, at: number): boolean {
  return (words[at]! & words[at + 1]! & words[at + 2]! & words[at + 3]!) === -1;
}

/**
 * Whether u128 numbers are all below 2^126, given the bitwise OR of their highest words. Three such
 * numbers can be added without overflow.
 */
export function isBelow2To126(highWords: number): boolean {
  return highWords >>> 30 === 0;
}

export function equal(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  return (
    a[aAt] === b[bAt] &&
    a[aAt + 1] === b[bAt + 1] &&
    a[aAt + 2] === b[bAt + 2] &&
    a[aAt + 3] === b[bAt + 3]
  );
}

/** Whether the u128 `a` is greater than the u128 `b`. */
export function greater(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  for (let limb = 3; limb >= 0; limb -= 1) {
    const x = a[aAt + limb]!;
    const y = b[bAt + limb]!;
    if (x !== y) return x > y;
  }
  return false;
}

export function copy(from: Uint32Array, fromAt: number, to: Uint32Array, toAt: number): void {
  to[toAt] = from[fromAt]!;
  to[toAt + 1] = from[fromAt + 1]!;
  to[toAt + 2] = from[fromAt + 2]!;
  to[toAt + 3] = from[fromAt + 3]!;
}

function setZero(words: Uint32Array, at: number): void {
  words[at] = 0;
  words[at + 1] = 0;
  words[at + 2] = 0;
  words[at + 3] = 0;
}

/** Whether the sum of two u128 is at least 2^128. */
export function sumOverflows(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  // Nearly all numbers are below 2^127, and two of those can't overflow.
  if ((a[aAt + 3]! | b[bAt + 3]!) >>> 31 === 0) return false;
  let carry = 0;
  for (let limb = 0; limb < 4; limb += 1) {
    carry = a[aAt + limb]! + b[bAt + limb]! + carry > LIMB_MAX ? 1 : 0;
  }
  return carry !== 0;
}

/** Whether the sum of three u128, at `a` and `b` of `words` and in `added`, is at least 2^128. */
export function sum3Overflows(
  words: Uint32Array,
  a: number,
  b: number,
  added: Uint32Array,
  addedAt: number,
): boolean {
  if (isBelow2To126(words[a + 3]! | words[b + 3]! | added[addedAt + 3]!)) return false;
  let carry = 0;
  for (let limb = 0; limb < 4; limb += 1) {
    const sum = words[a + limb]! + words[b + limb]! + added[addedAt + limb]! + carry;
    carry = Math.floor(sum / LIMB);
  }
  return carry !== 0;
}

/**
 * Whether the sum of three u128, at `a` and `b` of `words` and in `added`, exceeds the u128 at
 * `limit`. The sum does not wrap around.
 */
export function sum3Exceeds(
  words: Uint32Array,
  a: number,
  b: number,
  added: Uint32Array,
  addedAt: number,
  limit: number,
): boolean {
  const small =
    isSmall(words, a) && isSmall(words, b) && isSmall(added, addedAt) && isSmall(words, limit);
  if (small) {
    const sum = smallValue(words, a) + smallValue(words, b) + smallValue(added, addedAt);
    return sum > smallValue(words, limit);
  }
  let carry = 0;
  let exceeds = false;
  for (let limb = 0; limb < 4; limb += 1) {
    const sum = words[a + limb]! + words[b + limb]! + added[addedAt + limb]! + carry;
    carry = Math.floor(sum / LIMB);
    const low = sum - carry * LIMB;
    const bound = words[limit + limb]!;
    // A difference in a higher limb overrides those in lower limbs.
    if (low !== bound) exceeds = low > bound;
  }
  return carry !== 0 || exceeds;
}

/** Adds a u128 to the u128 at `at`. Throws on overflow, which the caller must have ruled out. */
export function add(words: Uint32Array, at: number, added: Uint32Array, addedAt: number): void {
  invariant(addCarrying(words, at, added, addedAt) === 0, 'a balance grew past 2^128 - 1');
}

/**
 * Adds a u128 to the balance at `at`, and to the u160 total at `sumAt` that includes it. Unrolled
 * on purpose: that makes it too large for V8 to inline, which saves the inlining budget for hotter
 * calls.
 */
export function addWithSum(
  words: Uint32Array,
  at: number,
  sums: Uint32Array,
  sumAt: number,
  added: Uint32Array,
  addedAt: number,
): void {
  addToSum(sums, sumAt, added, addedAt);
  let x = words[at]! | 0;
  let y = added[addedAt]! | 0;
  let sum = (x + y) | 0;
  words[at] = sum;
  let carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  x = words[at + 1]! | 0;
  y = added[addedAt + 1]! | 0;
  sum = (x + y + carry) | 0;
  words[at + 1] = sum;
  carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  x = words[at + 2]! | 0;
  y = added[addedAt + 2]! | 0;
  sum = (x + y + carry) | 0;
  words[at + 2] = sum;
  carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  x = words[at + 3]! | 0;
  y = added[addedAt + 3]! | 0;
  sum = (x + y + carry) | 0;
  words[at + 3] = sum;
  carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  invariant(carry === 0, 'a balance grew past 2^128 - 1');
}

/** Adds a u128 to the u160 (5 words) at `at`, which is wide enough to total many u128. */
export function addToSum(
  words: Uint32Array,
  at: number,
  added: Uint32Array,
  addedAt: number,
): void {
  if (addCarrying(words, at, added, addedAt) !== 0) words[at + 4]! += 1;
}

/** Adds a u128 to the u128 at `at`, and returns the carry (0 or 1). */
function addCarrying(words: Uint32Array, at: number, added: Uint32Array, addedAt: number): number {
  const x = words[at]! | 0;
  const y = added[addedAt]! | 0;
  const sum = (x + y) | 0;
  words[at] = sum;
  const carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  // Most amounts fit one word and cause no carry.
  const above = added[addedAt + 1]! | added[addedAt + 2]! | added[addedAt + 3]!;
  return (carry | above) === 0 ? 0 : addLimbs(words, at, added, addedAt, 1, carry);
}

/** Adds the u160 at `sumAt` to the u128 at `at`, saturating at 2^128 - 1. */
export function addCapped(words: Uint32Array, at: number, sum: Uint32Array, sumAt: number): void {
  const carry = addLimbs(words, at, sum, sumAt, 0, 0);
  if ((carry | sum[sumAt + 4]!) !== 0) words.fill(0xffff_ffff, at, at + 4);
}

/**
 * Adds the limbs of a u128 from index `first` on, with the incoming carry `carried`. Returns the
 * outgoing carry.
 */
function addLimbs(
  words: Uint32Array,
  at: number,
  added: Uint32Array,
  addedAt: number,
  first: number,
  carried: number,
): number {
  let carry = carried;
  for (let limb = first; limb < 4; limb += 1) {
    const sum = words[at + limb]! + added[addedAt + limb]! + carry;
    words[at + limb] = sum;
    carry = sum > LIMB_MAX ? 1 : 0;
  }
  return carry;
}

/** Subtracts a u128 from the u128 at `at`. Throws if the result would be negative. */
export function subtract(
  words: Uint32Array,
  at: number,
  taken: Uint32Array,
  takenAt: number,
): void {
  invariant(takeBorrow(words, at, taken, takenAt) === 0, 'a balance went below zero');
}

/** Subtracts a u128 from the u160 total at `at`. */
export function takeFromSum(
  words: Uint32Array,
  at: number,
  taken: Uint32Array,
  takenAt: number,
): void {
  words[at + 4]! -= takeBorrow(words, at, taken, takenAt);
}

function takeBorrow(words: Uint32Array, at: number, taken: Uint32Array, takenAt: number): number {
  // Most amounts fit one word and cause no borrow.
  const above = taken[takenAt + 1]! | taken[takenAt + 2]! | taken[takenAt + 3]!;
  if (above === 0 && words[at]! >= taken[takenAt]!) {
    words[at]! -= taken[takenAt]!;
    return 0;
  }
  let borrow = 0;
  for (let limb = 0; limb < 4; limb += 1) {
    const difference = words[at + limb]! - taken[takenAt + limb]! - borrow;
    words[at + limb] = difference;
    borrow = difference < 0 ? 1 : 0;
  }
  return borrow;
}

/**
 * Caps the u128 `value` at what is left of a balance: max(0, have - used1 - used2), where these
 * three are offsets of u128 in `words`.
 */
export function limitToRest(
  value: Uint32Array,
  words: Uint32Array,
  have: number,
  used1: number,
  used2: number,
): void {
  let borrow = 0;
  let exceeds = false;
  for (let limb = 0; limb < 4; limb += 1) {
    const difference = words[have + limb]! - words[used1 + limb]! - words[used2 + limb]! - borrow;
    borrow = difference < 0 ? Math.ceil(-difference / LIMB) : 0;
    const rest = difference + borrow * LIMB;
    // A difference in a higher limb overrides those in lower limbs.
    if (value[limb] !== rest) exceeds = value[limb]! > rest;
  }
  if (borrow !== 0) setZero(value, 0);
  else if (exceeds) setDifference(value, words, have, used1, used2);
}

/** Sets `value` to words[have] - words[used1] - words[used2], which must not be negative. */
function setDifference(
  value: Uint32Array,
  words: Uint32Array,
  have: number,
  used1: number,
  used2: number,
): void {
  copy(words, have, value, 0);
  subtract(value, 0, words, used1);
  subtract(value, 0, words, used2);
}

/** Whether the u128 at `at` is below 2^52, so that arithmetic with doubles is exact for it. */
export function isSmall(words: Uint32Array, at: number): boolean {
  return ((words[at + 1]! >>> 20) | words[at + 2]! | words[at + 3]!) === 0;
}

export function smallValue(words: Uint32Array, at: number): number {
  return words[at + 1]! * LIMB + words[at]!;
}

/**
 * Reads a u128, or a u160 with `limbs` = 5, as a BigInt. It allocates, so keep it off hot paths.
 */
export function toBigInt(words: Uint32Array, at: number, limbs = 4): bigint {
  let value = 0n;
  for (let limb = limbs - 1; limb >= 0; limb -= 1) {
    value = (value << 32n) | BigInt(words[at + limb]!);
  }
  return value;
}

/** Returns a string for the 128-bit id at `at`, as a key of a Map or Set. */
export function idKey(words: Uint32Array, at: number): string {
  return `${words[at]},${words[at + 1]},${words[at + 2]},${words[at + 3]}`;
}

/** Returns a u128 as 4 words, lowest first. It allocates, so keep it off hot paths. */
export function u128Words(value: bigint): number[] {
  return [0n, 32n, 64n, 96n].map((shift) => Number(BigInt.asUintN(32, value >> shift)));
}
