import { FeedError } from '../error.ts';
import type { Source } from '../target.ts';
import { CURSORS_ENDING, type KafkaAddress } from './address.ts';
import { type Cursors, decodeCursors } from './cursors.ts';
import type { Topic, Topics } from './topics.ts';

/** One start of the feed, over all the times that it opens its target. */
export interface Writer {
  readonly id: string;
  /** The writer has stored its id, so any other one that it finds there came later. */
  hasTakenOver: boolean;
}

export interface Wanted extends Source, Pick<KafkaAddress, 'format' | 'partitions'> {
  readonly topic: string;
  readonly writer: Writer;
}

/** Null stands for what is not there yet. */
export interface Found {
  readonly topic: Topic | null;
  readonly cursorTopic: Topic | null;
  readonly cursors: Cursors | null;
}

/** Reads what the brokers have, and throws a `FeedError` unless this feed may write to it. */
export async function inspect(topics: Topics, wanted: Wanted): Promise<Found> {
  const topic = await topics.describe(wanted.topic);
  // Cursors are stored before the first message. Read in this order, a feed that is just starting
  // never seems to have left messages without them.
  const hasMessages = topic !== null && (await topics.hasMessages(topic));
  const cursorTopic = await topics.describe(wanted.topic + CURSORS_ENDING);
  if (topic !== null) checkTopic(topic, wanted);
  if (cursorTopic !== null) checkCursorTopic(cursorTopic);
  const last = cursorTopic && (await topics.lastCommitted(cursorTopic));
  const cursors = last && decodeCursors(last, wanted.topic + CURSORS_ENDING);
  if (cursors !== null) checkCursors(cursors, topic, wanted);
  else if (hasMessages) {
    otherForm(
      `the topic ${wanted.topic} has messages, but ${wanted.topic}${CURSORS_ENDING} has no ` +
        'cursors for them. Name another topic, or delete this one',
    );
  }
  return { topic, cursorTopic, cursors };
}

function checkTopic({ name, cleanupPolicy, partitions }: Topic, wanted: Wanted): void {
  if (cleanupPolicy.includes('compact')) {
    otherForm(
      `the topic ${name} is compacted, and would keep only the last movement of each account. ` +
        'Set cleanup.policy=delete, or name another topic',
    );
  }
  if (wanted.partitions !== null && wanted.partitions !== partitions) {
    otherForm(
      `the topic ${name} has ${partitions} partitions, not ${wanted.partitions}. ` +
        `Give partitions=${partitions}, or name another topic`,
    );
  }
}

function checkCursorTopic({ name, cleanupPolicy, partitions }: Topic): void {
  if (cleanupPolicy !== 'compact') {
    otherForm(
      `the topic ${name} has cleanup.policy=${cleanupPolicy}, and would lose the cursors with ` +
        'time. Set cleanup.policy=compact',
    );
  }
  if (partitions !== 1) {
    otherForm(
      `the topic ${name} has ${partitions} partitions, and must have 1. Name another topic`,
    );
  }
}

function checkCursors(cursors: Cursors, topic: Topic | null, wanted: Wanted): void {
  const name = wanted.topic;
  if (cursors.clusterId !== wanted.clusterId) {
    throw new FeedError(
      'other_cluster',
      `the topic ${name} has the events of cluster ${cursors.clusterId}, and this is cluster ` +
        `${wanted.clusterId}. Name another topic`,
    );
  }
  if (cursors.feedName !== wanted.feedName) {
    otherForm(
      `the topic ${name} belongs to the feed "${cursors.feedName}", and this one is ` +
        `"${wanted.feedName}". Give it that name, or name another topic`,
    );
  }
  if (wanted.writer.hasTakenOver && cursors.writerId !== wanted.writer.id) {
    throw new FeedError(
      'superseded',
      `a later feed "${wanted.feedName}" has taken over the topic ${name}. Run only one of them`,
    );
  }
  if (cursors.format !== wanted.format) {
    otherForm(
      `the topic ${name} has ${cursors.format}, not ${wanted.format}. ` +
        `Give format=${cursors.format}, or name another topic`,
    );
  }
  if (topic?.id !== cursors.topicId) {
    otherForm(
      `the topic ${name} was deleted, and with it the events that its cursors have passed. ` +
        `Delete ${name}${CURSORS_ENDING} too, to begin anew`,
    );
  }
  if (topic.partitions !== cursors.partitions && wanted.partitions === null) {
    otherForm(
      `the topic ${name} had ${cursors.partitions} partitions and now has ${topic.partitions}, so ` +
        'accounts would move to other ones. Let its consumers read to the end, then give ' +
        `partitions=${topic.partitions}`,
    );
  }
}

function otherForm(message: string): never {
  throw new FeedError('other_form', message);
}
