import type { CheckedHistory } from './checker.ts';
import { RunHistory } from './history-of-run.ts';
import { type Found, findOrder } from './serial/search.ts';

/** A run's client history, and the result of the search for a serial order that explains it. */
export interface Judgement {
  readonly history: RunHistory;
  /**
   * Result of the search for a serial order. Null if the rows are invalid in any order, so that
   * there was no search.
   */
  readonly found: Found | null;
}

const JUDGED = new WeakMap<CheckedHistory, Judgement>();

/**
 * Builds a run's history and searches for its serial order. The result is cached, because several
 * checks need it.
 */
export function judgementOf(run: CheckedHistory): Judgement {
  let judgement = JUDGED.get(run);
  if (judgement === undefined) {
    const history = new RunHistory(run);
    judgement = { history, found: history.wrong.length > 0 ? null : findOrder(history) };
    JUDGED.set(run, judgement);
  }
  return judgement;
}
