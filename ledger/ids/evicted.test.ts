import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { EvictedIds } from './evicted.ts';

function afterAsking(doubts: readonly boolean[]): EvictedIds {
  const left = new EvictedIds(7, { bytesMax: () => 1_024, windowIds: 64 });
  for (const isInDoubt of doubts) left.countCheck(isInDoubt);
  return left;
}

it('builds its filter as soon as more than 1/16 of a window needs a lookup', () => {
  expect(afterAsking(Array(4).fill(true)).isFilling).toBe(false);
  expect(afterAsking(Array(5).fill(true)).isFilling).toBe(true);
});

it('builds no filter while each window needs fewer lookups', () => {
  const doubts = Array.from({ length: 640 }, (_, i) => i % 16 === 0);
  expect(afterAsking(doubts).isFilling).toBe(false);
});

const wordsOf = (ids: readonly bigint[]): Uint32Array =>
  new Uint32Array(BigUint64Array.from(ids.flatMap((id) => [id, id >> 64n])).buffer);

/** A unit whose filter is full at 500 ids. Each id leaves memory 50 ids after it was booked. */
class Unit {
  readonly #books: bigint[] = [];
  #leftCount = 0;
  #left: EvictedIds;

  constructor(bytesMax = () => 1_024) {
    this.#left = new EvictedIds(1, { bytesMax, windowIds: 256 });
  }

  /** Gives whether the id had to be looked up. */
  book(id: bigint): boolean {
    const left = this.#left;
    const isInDoubt = left.mayContain(wordsOf([id]), 0);
    left.countCheck(isInDoubt);
    this.#books.push(id);
    if (this.#books.length - this.#leftCount > 50)
      left.add(wordsOf([this.#books[this.#leftCount++]!]), 0);
    if (this.#books.length % 20 === 0 && left.isFilling) {
      const halves = new BigUint64Array(left.filledTo!.slice().buffer);
      const after = halves[0]! | (halves[1]! << 64n);
      const next = this.#books.filter((each) => each > after).sort((a, b) => (a < b ? -1 : 1));
      left.fill(wordsOf(next.slice(0, 400)));
    }
    return isInDoubt;
  }

  restart(): void {
    this.#left = new EvictedIds(2, { bytesMax: () => 1_024, windowIds: 256 });
    this.#left.load(wordsOf([this.#books.reduce((a, b) => (a > b ? a : b))]));
    this.#leftCount = this.#books.length;
  }

  /** Gives the ids that have left, but would be taken for new. */
  missed(): bigint[] {
    const left = this.#books.slice(0, this.#leftCount);
    return left.filter((id) => !this.#left.mayContain(wordsOf([id]), 0));
  }
}

const TODAY = 1_800_000_000_000n;
const bitsOf = (n: number, bits: number): bigint =>
  BigInt.asUintN(bits, BigInt(`0x${hash('sha256', `${n}`)}`));
const inTimeOrder = (n: number): bigint => ((TODAY + 1_000n + BigInt(n)) << 80n) | bitsOf(n, 80);
const uuid = (n: number): bigint => bitsOf(n, 128);
const ofRange = (n: number): bigint => (BigInt(1 + (n % 5)) << 40n) + BigInt(n);
const hashed = (n: number): bigint => (TODAY << 80n) | bitsOf(n, 80);

describe.each<[string, (n: number) => bigint]>([
  ['one UUID', (n) => (n === 0 ? 2n ** 127n : inTimeOrder(n))],
  ['a UUID now and then', (n) => (n % 97 === 0 ? uuid(n) : inTimeOrder(n))],
  ['clients that count in different ranges', ofRange],
  ['hashed ids of the day', (n) => (n % 12 === 0 ? hashed(n) : inTimeOrder(n))],
  ['hashed ids and UUIDs', (n) => (n % 499 === 0 ? uuid(n) : n % 12 ? inTimeOrder(n) : hashed(n))],
])('with %s', (_, idOf) => {
  it.each([false, true])(
    'new ids need no look-up in books far larger than the filter; restart: %s',
    (restarts) => {
      const unit = new Unit();
      let lookUps = 0;
      for (let n = 0; n < 4_000; n++) {
        if (restarts && n === 800) unit.restart();
        if (unit.book(idOf(n)) && n >= 3_000) lookUps += 1;
      }
      expect(lookUps).toBeLessThan(20);
      expect(unit.missed()).toEqual([]);
    },
  );
});

it('never takes an evicted id for new, while sources of ids come and go', () => {
  const unit = new Unit();
  const sources = [uuid, inTimeOrder, hashed, ofRange, (n: number) => 2n ** 50n - BigInt(n)];
  for (let n = 0; n < 3_000; n++) {
    unit.book(sources[(Math.floor(n / 300) + (n % 3 === 0 ? 2 : 0)) % sources.length]!(n));
    if (n % 250 === 0) expect(unit.missed()).toEqual([]);
  }
});

it('answers from the part of a filter that is filled, and asks the books again once it is dropped', () => {
  const left = new EvictedIds(7, { bytesMax: () => 1_024, windowIds: 64 });
  left.load(wordsOf([2n ** 100n]));
  const mayContain = (id: bigint) => left.mayContain(wordsOf([id]), 0);
  for (let id = 100n; id < 300n; id++) left.countCheck(mayContain(id));
  left.fill(new Uint32Array(0)); // the probe for a gap
  left.fill(wordsOf([105n, 110n]));
  expect([105n, 107n, 110n, 111n].map(mayContain)).toEqual([true, false, true, true]);
  left.dropFilter();
  expect([left.bytes, mayContain(107n)]).toEqual([0, true]);
});

it('changes no answer while the ids of an entry are checked', () => {
  const left = new EvictedIds(7, { bytesMax: () => 1_024, windowIds: 64 });
  left.load(wordsOf([2n ** 100n]));
  const ask = (first: bigint): void => {
    for (let id = first; id < first + 200n; id++)
      left.countCheck(left.mayContain(wordsOf([id]), 0));
  };
  ask(10n);
  while (left.isFilling) left.fill(new Uint32Array(0));
  expect(left.mayContain(wordsOf([150n]), 0)).toBe(false);
  ask(2n ** 90n);
  expect([left.isFilling, left.mayContain(wordsOf([150n]), 0)]).toEqual([true, false]);
});

it('builds the filter again once there is memory, if there was none for its first ids', () => {
  let bytesMax = 0;
  const unit = new Unit(() => bytesMax);
  for (let n = 0; n < 500; n++) unit.book(uuid(n));
  bytesMax = 2 ** 20;
  let lookUps = 0;
  for (let n = 500; n < 7_000; n++) if (unit.book(uuid(n)) && n >= 6_500) lookUps += 1;
  expect(lookUps).toBeLessThan(20);
  expect(unit.missed()).toEqual([]);
});

it('sizes a filter of random ids for those that are stored', () => {
  const left = new EvictedIds(7, { bytesMax: () => 2 ** 30, windowIds: 256 });
  left.load(wordsOf([2n ** 128n - 1n]), 1_000_000);
  for (let n = 0; n < 600; n++) left.countCheck(left.mayContain(wordsOf([uuid(n)]), 0));
  while (left.isProbeNext) left.fill(new Uint32Array(0));
  left.fill(wordsOf([5n]));
  expect(left.bytes).toBe(4_000_000);
});
