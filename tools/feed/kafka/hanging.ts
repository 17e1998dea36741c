/**
 * Kafka ends a transaction with a marker in each of its partitions. A broker that crashes among
 * them can take the transaction for ended, and never write the rest. The messages there then share
 * the fate of the producer's next transaction, which would lose events or double them.
 */
import { isDeepStrictEqual } from 'node:util';
import type { KafkaRecord } from '@platformatic/kafka';
import { CURSORS_KEY, decodeCursors } from './cursors.ts';
import { transactionOf } from './messages.ts';
import type { TransactionalProducer } from './producer.ts';
import type { Topic, Topics } from './topics.ts';

/**
 * Gives hanging messages the outcome that their transaction has in the other partitions. No other
 * transaction may come between the producer's fence and this. Gives a warning for each outcome.
 */
export async function endHanging(
  topics: Topics,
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
    if (name === topic.name) return isPassed(number, stored) ? 'commit' : 'abort';
    return isTakeover(last, stored, name) ? 'commit' : 'abort';
  });
  const warnings: string[] = [];
  for (const [outcome, partitions] of outcomes) {
    await producer.end(outcome, partitions);
    const names = partitions.map((one) => `${one.topic}-${one.partition}`).join(', ');
    const done = outcome === 'commit' ? 'committed' : 'aborted';
    warnings.push(`Kafka left a transaction hanging in ${names}, and the feed has ${done} it`);
  }
  // A marker ends nothing that another producer id has written.
  await topics.settle(topic);
  await topics.settle(cursorTopic);
  return warnings;
}

/** Tells whether the stored cursors have passed the events of this transaction. */
function isPassed(number: bigint | null, stored: KafkaRecord | null): boolean {
  if (stored === null) return false;
  const storedNumber = transactionOf(stored);
  // Releases before 0.5.0 numbered no transactions. A doubled event is better than a lost one.
  return storedNumber === null || (number !== null && number <= storedNumber);
}

/** A feed's first transaction has no events to show its outcome, and the feed relies on it. */
function isTakeover(last: KafkaRecord, stored: KafkaRecord | null, name: string): boolean {
  if (last.key?.toString() !== CURSORS_KEY) return false;
  const before = stored === null ? new Map() : decodeCursors(stored, name).positions;
  return isDeepStrictEqual(decodeCursors(last, name).positions, before);
}
