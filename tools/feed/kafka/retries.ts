import { type Base, kPerformWithRetry, ResponseError } from '@platformatic/kafka';

/**
 * Patches a Kafka client to retry a request only if the broker has answered it with an error. After
 * any other failure the feed reopens the target, and looks for brokers that answer.
 *
 * Each retry at an unresponsive broker would take a full timeout. And an unanswered commit may
 * still be in flight, and would commit half of the next transaction if it arrived late. Reopening
 * raises the producer epoch, so the broker refuses it.
 */
export function retryOnlyRefusals(client: Pick<Base, typeof kPerformWithRetry>): void {
  const perform = client[kPerformWithRetry].bind(client);
  client[kPerformWithRetry] = (id, operation, callback, attempt, errors, shouldSkip, limit) => {
    const skips = (error: Error) =>
      !(error instanceof ResponseError) || shouldSkip?.(error) === true;
    return perform(id, operation, callback, attempt, errors, skips, limit);
  };
}
