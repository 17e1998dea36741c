import { resultOf } from '../../sim/check/checker.ts';
import type { CheckResult } from '../../sim/check/index.ts';
import { Outcome } from '../../sim/load/request-log.ts';
import { NONE, type Requests } from '../../sim/load/requests.ts';

export const SAME_ANSWER = 'same answer to the same id';

/**
 * Checks that what was asked for once more got the first answer again: what was booked then, or
 * that it never was.
 */
export function sameAnswers(requests: Requests): CheckResult {
  const { count, again, outcome, timestampLo, timestampHi } = requests;
  const wrong: string[] = [];
  let made = 0;
  for (let row = 0; row < count; row += 1) {
    const first = again[row]!;
    if (first === NONE || !isAnswered(outcome[row]!) || !isAnswered(outcome[first]!)) continue;
    // A promotion may have lost what its former cluster answered.
    if ([first, row].some((one) => requests.succession?.countsWhole(one) === false)) continue;
    made += 1;
    const isSame =
      outcome[row] === outcome[first] &&
      (outcome[row] === Outcome.refused ||
        (timestampLo[row] === timestampLo[first] && timestampHi[row] === timestampHi[first]));
    if (!isSame) wrong.push(`request ${row} asks again for ${first}, and was told otherwise`);
  }
  return resultOf(SAME_ANSWER, made, wrong);
}

export function isAnswered(outcome: number): boolean {
  return outcome === Outcome.ok || outcome === Outcome.refused;
}
