import { type CheckedHistory, type Checker, resultOf } from './checker.ts';
import { judgementOf } from './judge.ts';
import { type Snapshot, wrongSnapshots } from './serial/snapshots.ts';
import { storyOf } from './serial/story.ts';
import { idsIn } from './transactions.ts';

/**
 * Checks linearizability: some serial order of all transactions, consistent with real time, must
 * make the sequential reference ledger return every response that clients got, and book what the
 * final books contain.
 */
export const linearizable: Checker<CheckedHistory> = {
  name: 'histories linearizable',
  check(run) {
    const { history, found } = judgementOf(run);
    const made = history.transactions.length + history.given.length;
    if (found === null) return resultOf(this.name, made, history.wrong);
    return resultOf(
      this.name,
      made,
      found.verdict === 'explained' ? [] : [storyOf(history, found)],
    );
  },
};

/**
 * Checks that each consistent read shows a set of whole transactions, so never half of a transfer
 * or chain.
 */
export const consistentReads: Checker<CheckedHistory> = {
  name: 'consistent reads whole',
  appliesTo(run) {
    const { requests, readings } = run.load;
    const hasAny = readings.some(({ row }) => requests.isConsistent(row));
    return hasAny && judgementOf(run).found?.verdict === 'explained';
  },
  check(run) {
    const { history, found } = judgementOf(run);
    if (found?.verdict !== 'explained') return resultOf(this.name, 0, []);
    const { requests, readings, wire } = run.load;
    const snapshots = readings
      .filter(({ row }) => requests.isConsistent(row))
      .map(({ row, accounts, transfers }): Snapshot => {
        const asked = accounts.length > 0 ? [] : idsIn(wire.ids(requests.of[row]!));
        const ids = asked.filter((id) => !history.sharedIds.has(id));
        const span = { fromMs: requests.dueMs[row]!, toMs: requests.answeredMs[row]! };
        return { client: requests.client[row]!, ...span, accounts, transfers, ids };
      });
    return resultOf(this.name, snapshots.length, wrongSnapshots(history, found.order, snapshots));
  },
};
