import { BALANCING, CLOSING } from '../../ledger/fields.ts';
import { isServed } from '../load/request-log.ts';
import { type CheckedRun, type Checker, checkResult } from './checker.ts';

/**
 * Longest tolerated latency of a request that sweeps a balance or closes an account. It may need
 * several attempts, and each may wait for older requests that have reserved its contended accounts.
 */
const SWEEP_MS_MAX = 2_000;
const SWEEPS = BALANCING | CLOSING;

/**
 * Checks for starvation: in a run without faults, balancing transfers (sweeps) and closing
 * transfers finish soon, however busy their accounts are.
 */
export const sweepsEnd: Checker<Pick<CheckedRun, 'isFaultFree' | 'load'>> = {
  name: 'sweeps end',
  appliesTo: ({ isFaultFree, load }) => isFaultFree && sweepsOf(load).length > 0,
  check({ load }) {
    const { dueMs, answeredMs } = load.requests;
    const rows = sweepsOf(load);
    const wrong = rows.flatMap((row) => {
      const tookMs = answeredMs[row]! - dueMs[row]!;
      const isAnswered = isServed(load.requests, row);
      if (isAnswered && tookMs <= SWEEP_MS_MAX) return [];
      return [
        `request #${row + 1} ${isAnswered ? `took ${tookMs.toFixed(0)} ms` : 'has no answer'}`,
      ];
    });
    return checkResult(this.name, rows.length, wrong);
  },
};

function sweepsOf({ requests }: CheckedRun['load']): number[] {
  return [...requests.details].flatMap(([row, { events = [] }]) =>
    events.some(({ flags }) => (flags & SWEEPS) !== 0) ? [row] : [],
  );
}
