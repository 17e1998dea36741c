import { invariant } from './invariant.ts';

// Unsigned 128-bit numbers are four words, least significant first, and change in place. Limbs are
// added as signed 32-bit integers, which is what the processor has; the carry out of a limb is the
// majority of both addends and the inverted sum at the top bit.

const LIMB_MAX = 0xffff_ffff;
const LIMB = 0x1_0000_0000;

export function isZero(words: Uint32Array, at: number): boolean {
  return (words[at]! | words[at + 1]! | words[at + 2]! | words[at + 3]!) === 0;
}

/** The high 64 bits are all ones. */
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

/** Tells whether a > b. */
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

/** Tells whether a + b >= 2^128. */
export function sumOverflows(a: Uint32Array, aAt: number, b: Uint32Array, bAt: number): boolean {
  // Both numbers are below 2^127, as nearly all are.
  if ((a[aAt + 3]! | b[bAt + 3]!) >>> 31 === 0) return false;
  let carry = 0;
  for (let limb = 0; limb < 4; limb += 1) {
    carry = a[aAt + limb]! + b[bAt + limb]! + carry > LIMB_MAX ? 1 : 0;
  }
  return carry !== 0;
}

/** Tells whether words[a] + words[b] + added >= 2^128. */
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

/** Tells whether words[a] + words[b] + added > words[limit], without wrapping round. */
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
    // A higher limb outweighs all below it.
    if (low !== bound) exceeds = low > bound;
  }
  return carry !== 0 || exceeds;
}

/** Adds to words[at]. The caller has tested that the sum fits. */
export function add(words: Uint32Array, at: number, added: Uint32Array, addedAt: number): void {
  invariant(addCarrying(words, at, added, addedAt) === 0, 'a balance grew past 2^128 - 1');
}

/**
 * Adds to words[at] and to sums[sumAt], a balance and the total (u160) that it is part of. Every
 * transfer does this twice. The function is spelled out, and so too large to be inlined: there it
 * would take the place of what is called more often.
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

/** Adds to words[at], which is a u160 of five words, because many numbers are added up. */
export function addToSum(
  words: Uint32Array,
  at: number,
  added: Uint32Array,
  addedAt: number,
): void {
  if (addCarrying(words, at, added, addedAt) !== 0) words[at + 4]! += 1;
}

/** Adds all four limbs, and returns the carry. */
function addCarrying(words: Uint32Array, at: number, added: Uint32Array, addedAt: number): number {
  const x = words[at]! | 0;
  const y = added[addedAt]! | 0;
  const sum = (x + y) | 0;
  words[at] = sum;
  const carry = ((x & y) | ((x | y) & ~sum)) >>> 31;
  // Most amounts are one word long, and few of them carry.
  const above = added[addedAt + 1]! | added[addedAt + 2]! | added[addedAt + 3]!;
  return (carry | above) === 0 ? 0 : addLimbs(words, at, added, addedAt, 1, carry);
}

/** Adds a sum that `addToSum` made, but no more than fits. */
export function addCapped(words: Uint32Array, at: number, sum: Uint32Array, sumAt: number): void {
  const carry = addLimbs(words, at, sum, sumAt, 0, 0);
  if ((carry | sum[sumAt + 4]!) !== 0) words.fill(0xffff_ffff, at, at + 4);
}

/** Adds from limb `first` on, and returns the carry. */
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

/** Subtracts from words[at], which has at least as much. */
export function subtract(
  words: Uint32Array,
  at: number,
  taken: Uint32Array,
  takenAt: number,
): void {
  invariant(takeBorrow(words, at, taken, takenAt) === 0, 'a balance went below zero');
}

/** Subtracts from a sum that `addToSum` made. */
export function takeFromSum(
  words: Uint32Array,
  at: number,
  taken: Uint32Array,
  takenAt: number,
): void {
  words[at + 4]! -= takeBorrow(words, at, taken, takenAt);
}

function takeBorrow(words: Uint32Array, at: number, taken: Uint32Array, takenAt: number): number {
  // Most amounts are one word long, and few of them borrow.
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
 * Lowers `value` to have - used1 - used2, or to 0 if that is negative. The last three are words of
 * one array.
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
    // A higher limb outweighs all below it.
    if (value[limb] !== rest) exceeds = value[limb]! > rest;
  }
  if (borrow !== 0) setZero(value, 0);
  else if (exceeds) setDifference(value, words, have, used1, used2);
}

/** Sets `value` to words[have] - words[used1] - words[used2], which is not below zero. */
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

/** The number is below 2^52: three of them add up exactly as doubles. */
export function isSmall(words: Uint32Array, at: number): boolean {
  return ((words[at + 1]! >>> 20) | words[at + 2]! | words[at + 3]!) === 0;
}

export function smallValue(words: Uint32Array, at: number): number {
  return words[at + 1]! * LIMB + words[at]!;
}

/** Reads a u128, or with five limbs a sum. This is for rare paths. */
export function toBigInt(words: Uint32Array, at: number, limbs = 4): bigint {
  let value = 0n;
  for (let limb = limbs - 1; limb >= 0; limb -= 1) {
    value = (value << 32n) | BigInt(words[at + limb]!);
  }
  return value;
}
