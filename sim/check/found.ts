import { Leg, RECORD_WORDS, TRANSFER_ROW_WORDS, TransferRowWord } from '../../ledger/layout.ts';
import { Outcome } from '../load/request-log.ts';
import { isBalancing } from '../load/wire.ts';
import { type CheckedRun, type Checker, resultOf } from './checker.ts';
import { isBookedAs } from './kept.ts';

/**
 * Whoever looks a transfer up finds it as it was sent, once its client or another reader knew of
 * it, and never finds a refused one.
 */
export const found: Checker<Pick<CheckedRun, 'load'>> = {
  name: 'booked transfers found',
  appliesTo({ load }) {
    return load.readings.found.length > 0;
  },
  check({ load: { requests, readings, wire } }) {
    const wrong: string[] = [];
    /** Somebody had found the transfers of a request first at this time. */
    const shownMs = new Map<number, number>();
    for (const { row, words } of readings.found) {
      const of = requests.of[row]!;
      // A post or void that names no accounts ends whichever hold has the id that it names.
      const mayEndAnother = requests.isUnnamed[of] === 1 && requests.clashing.has(requests.of[of]!);
      if (requests.clashing.has(of) || mayEndAnother) continue;
      const text = `client ${requests.client[row]} at ${requests.answeredMs[row]} ms: transfer ${of}`;
      const isTold = requests.outcome[of] === Outcome.ok;
      const knownMs = Math.min(
        isTold ? requests.answeredMs[of]! : Infinity,
        shownMs.get(of) ?? Infinity,
      );
      const count = requests.transfers[of]!;
      if (words.length < count * TRANSFER_ROW_WORDS) {
        if (knownMs <= requests.dueMs[row]!) wrong.push(`${text} was known, and is not found`);
        continue;
      }
      shownMs.set(of, Math.min(knownMs, requests.answeredMs[row]!));
      if (requests.outcome[of] === Outcome.refused) wrong.push(`${text} was refused, and is found`);
      for (let member = 0; member < count; member += 1) {
        const record = new Uint32Array(RECORD_WORDS);
        wire.put(of, record, 0, member);
        const at = member * TRANSFER_ROW_WORDS;
        const booked = words.subarray(at, at + TRANSFER_ROW_WORDS);
        const isFar = (booked[TransferRowWord.leg]! & 0xff) === Leg.far;
        const isSame = isBookedAs(record, booked, isBalancing(requests.kind[of]!));
        if (isFar || !isSame) wrong.push(`${text} is found as another one`);
      }
    }
    return resultOf(this.name, readings.found.length, wrong);
  },
};
