import { RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { isZero } from '../../../ledger/u128.ts';
import { copyRecord } from '../../../ledger/words.ts';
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
    const home = slotOwners[slotOf(records, debitHome(records, at))]!;
    const far = slotOwners[slotOf(records, creditHome(records, at))]!;
    const route = goesAlone(records, at) ? -1 - at : (home << 16) | far;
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

/** A post or void that leaves an account out may need any unit. */
function goesAlone(records: Uint32Array, at: number): boolean {
  return (
    (records[at + TransferWord.codeAndFlags]! & BINDING) !== 0 ||
    isZero(records, at + TransferWord.debitAccountId) ||
    isZero(records, at + TransferWord.creditAccountId)
  );
}
