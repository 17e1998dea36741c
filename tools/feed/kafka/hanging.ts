/**
 * Recovery of hanging Kafka transactions. Kafka ends a transaction with a marker in each of its
 * partitions. A broker that crashes while writing them can consider the transaction ended, and
 * never write the rest. The messages in those partitions then share the outcome of the producer's
 * next transaction, which would lose or duplicate events.
 */
import { isDeepStrictEqual } from 'node:util';
import type { KafkaRecord } from '@platformatic/kafka';
import { CURSORS_KEY, decodeCursors } from './cursors.ts';
import { transactionOf } from './messages.ts';
import type { TransactionalProducer } from './producer.ts';
import type { Topic, TopicAdmin } from './topics.ts';

/**
 * Ends each hanging Kafka transaction (one whose markers are missing in some partitions) with the
 * outcome that it has in the other partitions. Must run directly after the producer's `fence`,
 * before any other transaction. Returns a warning per outcome applied.
 */
export async function endHanging(
  topics: TopicAdmin,
  producer: TransactionalProducer,
  topic: Topic,
  cursorTopic: Topic,
): Promise<string[]> {
  const hanging = [
    ...(await topics.openTransactions(topic)),
    ...(await topics.openTransactions(cursorTopic)),
  ];
  if (hanging.length === 0) return [];
  const stored = await topics.lastCommitted(cursorTopic, -1n);
  const shown = new Set<bigint | null>();
  for (let partition = 0; partition < topic.partitions; partition += 1) {
    const last = await topics.lastCommitted(topic, -1n, partition);
    if (last !== null) shown.add(transactionOf(last));
  }
  const outcomes = Map.groupBy(hanging, ({ topic: name, last }) => {
    const number = transactionOf(last);
    if (number !== null && shown.has(number)) return 'commit';
    if (name === topic.name) return isCovered(number, stored) ? 'commit' : 'abort';
    return isTakeover(last, stored, name) ? 'commit' : 'abort';
  });
  const warnings: string[] = [];
  for (const [outcome, partitions] of outcomes) {
    await producer.end(outcome, partitions);
    const names = partitions.map((one) => `${one.topic}-${one.partition}`).join(', ');
    const done = outcome === 'commit' ? 'committed' : 'aborted';
    warnings.push(`Kafka left a transaction hanging in ${names}, and the feed has ${done} it`);
  }
  // A marker doesn't end what another producer id has written, so check that nothing still hangs.
  await topics.waitUntilStable(topic);
  await topics.waitUntilStable(cursorTopic);
  return warnings;
}

/**
 * Whether the feed's committed resume positions are already past the events of the hanging Kafka
 * transaction `number`. If so, it must be committed, because those events will not be sent again.
 * `stored` is the last committed message of the topic that holds the positions.
 */
function isCovered(number: bigint | null, stored: KafkaRecord | null): boolean {
  if (stored === null) return false;
  const storedNumber = transactionOf(stored);
  // Releases before 0.5.0 don't number transactions. A duplicate event is better than a lost one.
  return storedNumber === null || (number !== null && number <= storedNumber);
}

/**
 * A starting feed claims its topic by writing the stored resume positions again, unchanged, with
 * its own id. Returns whether the uncommitted message `last` is such a claim; `stored` is the last
 * committed message. A claim must be committed, because the feed relies on it, and it has no events
 * that would show its outcome.
 */
function isTakeover(last: KafkaRecord, stored: KafkaRecord | null, name: string): boolean {
  if (last.key?.toString() !== CURSORS_KEY) return false;
  const before = stored === null ? new Map() : decodeCursors(stored, name).positions;
  return isDeepStrictEqual(decodeCursors(last, name).positions, before);
}
