import { type Base, kPerformWithRetry, ResponseError } from '@platformatic/kafka';

/**
 * Makes a client repeat a request only if the broker has answered it. After any other failure the
 * feed opens the target anew, and looks for brokers that answer.
 *
 * Each try at a silent broker would take a whole timeout. And a commit without an answer may still
 * be on its way, and would commit half of the next transaction if it arrived late. A new opening
 * gives a new epoch, under which the broker refuses it.
 */
export function retryOnlyRefusals(client: Pick<Base, typeof kPerformWithRetry>): void {
  const perform = client[kPerformWithRetry].bind(client);
  client[kPerformWithRetry] = (id, operation, callback, attempt, errors, shouldSkip, limit) => {
    const skips = (error: Error) =>
      !(error instanceof ResponseError) || shouldSkip?.(error) === true;
    return perform(id, operation, callback, attempt, errors, skips, limit);
  };
}
