import type { CheckedHistory } from './checker.ts';
import { RunHistory } from './run-history.ts';
import { findSerialOrder, type SearchResult } from './serial/search.ts';

/** A run's client history, and the result of the search for a serial order that explains it. */
export interface HistoryAnalysis {
  readonly history: RunHistory;
  /**
   * Result of the search for a serial order. Null if it was skipped because the stored transfers
   * are invalid in any order, as when one is half booked.
   */
  readonly search: SearchResult | null;
}

const CACHE = new WeakMap<CheckedHistory, HistoryAnalysis>();

/**
 * Builds a run's history and searches for its serial order. The result is cached, because several
 * checks need it.
 */
export function analysisOf(run: CheckedHistory): HistoryAnalysis {
  let analysis = CACHE.get(run);
  if (analysis === undefined) {
    const history = new RunHistory(run);
    analysis = { history, search: history.wrong.length > 0 ? null : findSerialOrder(history) };
    CACHE.set(run, analysis);
  }
  return analysis;
}
