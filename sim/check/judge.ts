import type { CheckedHistory } from './checker.ts';
import { RunHistory } from './history-of-run.ts';
import { type Found, findOrder } from './serial/search.ts';

export interface Judgement {
  readonly history: RunHistory;
  /** Null if the rows are wrong in themselves, so that no order was looked for. */
  readonly found: Found | null;
}

const JUDGED = new WeakMap<CheckedHistory, Judgement>();

/** Several checks share the history of a run and its order, so they are worked out once. */
export function judgementOf(run: CheckedHistory): Judgement {
  let judgement = JUDGED.get(run);
  if (judgement === undefined) {
    const history = new RunHistory(run);
    judgement = { history, found: history.wrong.length > 0 ? null : findOrder(history) };
    JUDGED.set(run, judgement);
  }
  return judgement;
}
