import { analysisOf } from './analysis.ts';
import { type CheckedHistory, type Checker, checkResult } from './checker.ts';
import { type ConsistentReadResult, wrongConsistentReads } from './serial/consistent-reads.ts';
import { explainFailure } from './serial/explain.ts';
import { idsIn } from './transactions.ts';

/**
 * Checks linearizability: some serial order of all transactions, consistent with real time, must
 * make the sequential reference ledger return every response that clients got, and book what the
 * final books contain.
 */
export const linearizable: Checker<CheckedHistory> = {
  name: 'histories linearizable',
  check(run) {
    const { history, search } = analysisOf(run);
    const checked = history.transactions.length + history.assumed.length;
    if (search === null) return checkResult(this.name, checked, history.wrong);
    return checkResult(
      this.name,
      checked,
      search.verdict === 'explained' ? [] : [explainFailure(history, search)],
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
    const { requests, readResults } = run.load;
    const hasAny = readResults.some(({ row }) => requests.isConsistent(row));
    return hasAny && analysisOf(run).search?.verdict === 'explained';
  },
  check(run) {
    const { history, search } = analysisOf(run);
    if (search?.verdict !== 'explained') return checkResult(this.name, 0, []);
    const { requests, readResults, wire } = run.load;
    const views = readResults
      .filter(({ row }) => requests.isConsistent(row))
      .map(({ row, accounts, transfers }): ConsistentReadResult => {
        const wanted = accounts.length > 0 ? [] : idsIn(wire.ids(requests.of[row]!));
        const ids = wanted.filter((id) => !history.sharedIds.has(id));
        const span = { fromMs: requests.dueMs[row]!, toMs: requests.answeredMs[row]! };
        return { client: requests.client[row]!, ...span, accounts, transfers, ids };
      });
    return checkResult(this.name, views.length, wrongConsistentReads(history, search.order, views));
  },
};
