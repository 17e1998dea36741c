import { checkResult } from '../../sim/check/checker.ts';
import type { CheckResult } from '../../sim/check/index.ts';
import { isServed, Outcome } from '../../sim/load/request-log.ts';
import { NO_ROW, type RequestTable } from '../../sim/load/requests.ts';

export const SAME_ANSWER = 'same answer to the same id';

/**
 * Checks idempotency: every request that repeated an earlier one got the same outcome and, if
 * booked, the same timestamp.
 */
export function checkIdempotency(requests: RequestTable): CheckResult {
  const { count, again, outcome, timestampLo, timestampHi } = requests;
  const wrong: string[] = [];
  let made = 0;
  for (let row = 0; row < count; row += 1) {
    const first = again[row]!;
    if (first === NO_ROW || !isServed(requests, row) || !isServed(requests, first)) continue;
    // A disaster promotion may have lost what the predecessor cluster acknowledged.
    if ([first, row].some((one) => requests.cutover?.countsWhole(one) === false)) continue;
    made += 1;
    const isSame =
      outcome[row] === outcome[first] &&
      (outcome[row] === Outcome.refused ||
        (timestampLo[row] === timestampLo[first] && timestampHi[row] === timestampHi[first]));
    if (!isSame) wrong.push(`request ${row} asks again for ${first}, and was told otherwise`);
  }
  return checkResult(SAME_ANSWER, made, wrong);
}
