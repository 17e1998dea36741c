import { RECORD_WORDS, ResultWord, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { isZero } from '../../../ledger/u128.ts';
import { copyRecord } from '../../../ledger/words.ts';
import type { EvenkeelError } from '../error.ts';
import type { Slab } from './slab.ts';

/** With these flags a transfer would change what becomes of its neighbours in a request. */
const BINDING = (TransferFlag.linked | TransferFlag.imported) << 16;

/** Some transfers of a bundle, which are booked as one request. */
export interface BundlePart {
  readonly records: Uint32Array;
  /** Each transfer has the number by which its stream knows it. */
  readonly numbers: readonly number[];
}

/**
 * A bundle holds transfers of callers that have nothing to do with each other. They share a request
 * only where they need the same units, so that none waits for a unit that it doesn't need.
 */
export function splitBundle(
  records: Uint32Array,
  firstNumber: number,
  slotOwners: Uint16Array,
  slab: Slab,
): BundlePart[] {
  const byRoute = new Map<number, number[]>();
  for (let at = 0, number = firstNumber; at < records.length; at += RECORD_WORDS, number += 1) {
    const route = routeOf(records, at, slotOwners) ?? -1 - at;
    const numbers = byRoute.get(route);
    if (numbers === undefined) byRoute.set(route, [number]);
    else numbers.push(number);
  }
  return [...byRoute.values()].map((numbers) => {
    const own = slab.take(numbers.length * RECORD_WORDS);
    for (let i = 0; i < numbers.length; i += 1) {
      copyRecord(records, (numbers[i]! - firstNumber) * RECORD_WORDS, own, i * RECORD_WORDS);
    }
    return { records: own, numbers };
  });
}

/** Transfers with the same route need the same units. One that can't share a request has none. */
export function routeOf(records: Uint32Array, at: number, slotOwners: Uint16Array): number | null {
  if (goesAlone(records, at)) return null;
  const home = slotOwners[slotOf(records, debitHome(records, at))]!;
  return (home << 16) | slotOwners[slotOf(records, creditHome(records, at))]!;
}

/** Tells whether the transfer at `index` has a result among those of a request of `count`. */
export function hasResult(results: Uint32Array, count: number, index: number): boolean {
  return results[(index * results.length) / count + ResultWord.status] !== 0;
}

/** Counts the transfers of a bundle's request that have ended with it. Others are sent again. */
export function countEnded(
  count: number,
  error: EvenkeelError | null,
  results: Uint32Array,
): number {
  if (error !== null) return error.code === 'unknown_ledger' ? 0 : count;
  let ended = 0;
  for (let i = 0; i < count; i += 1) if (hasResult(results, count, i)) ended += 1;
  return ended;
}

/** A post or void that leaves an account out may need any unit. */
function goesAlone(records: Uint32Array, at: number): boolean {
  return (
    (records[at + TransferWord.codeAndFlags]! & BINDING) !== 0 ||
    isZero(records, at + TransferWord.debitAccountId) ||
    isZero(records, at + TransferWord.creditAccountId)
  );
}
