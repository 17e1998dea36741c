import type { RunningLoad } from './load.ts';
import { Outcome } from './request-log.ts';
import { NO_ROW } from './requests.ts';

/**
 * Counts the booked cross-unit chains that posted or voided a pending transfer, for the coverage
 * report. Repeated requests don't count.
 */
export function countResolvingChains({ requests, accounts, wire }: RunningLoad): number {
  let count = 0;
  for (let row = 0; row < requests.count; row += 1) {
    const members = requests.transfers[row]!;
    const ends = requests.of[row] !== NO_ROW && requests.again[row] === NO_ROW;
    if (members < 2 || !ends || requests.outcome[row] !== Outcome.ok) continue;
    const units = new Set<number>();
    for (let member = 0; member < members; member += 1) {
      units.add(accounts.unitOf[wire.debitOf(row, member)]!);
      units.add(accounts.unitOf[wire.creditOf(row, member)]!);
    }
    if (units.size > 1) count += 1;
  }
  return count;
}
