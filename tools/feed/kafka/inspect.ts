import { FeedError } from '../error.ts';
import { checkNotes, continues, type Source } from '../target.ts';
import { CURSORS_ENDING, type KafkaAddress } from './address.ts';
import { type Cursors, decodeCursors } from './cursors.ts';
import type { Topic, Topics } from './topics.ts';

/** One start of the feed, over all the times that it opens its target. */
export interface Writer {
  readonly id: string;
  /** The writer has stored its id, so any other one that it finds there came later. */
  hasTakenOver: boolean;
  /** The writer's last write to the topic for cursors. No read counts that ends before it. */
  lastWrite: Write | null;
}

export interface Write {
  readonly topicId: string;
  readonly offset: bigint;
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
  /** The settings with which the topics can lose what was committed. */
  readonly warnings: readonly string[];
}

/** Reads what the brokers have, and throws a `FeedError` unless this feed may write to it. */
export async function inspect(
  topics: Pick<Topics, 'describe' | 'hasMessages' | 'lastCommitted'>,
  wanted: Wanted,
): Promise<Found> {
  const topic = await topics.describe(wanted.topic);
  // Cursors are stored before the first message. Read in this order, a feed that is just starting
  // never seems to have left messages without them.
  const hasMessages = topic !== null && (await topics.hasMessages(topic));
  const cursorTopic = await topics.describe(wanted.topic + CURSORS_ENDING);
  if (topic !== null) checkTopic(topic, wanted);
  if (cursorTopic !== null) checkCursorTopic(cursorTopic);
  const { lastWrite } = wanted.writer;
  const past = lastWrite !== null && lastWrite.topicId === cursorTopic?.id ? lastWrite.offset : -1n;
  const last = cursorTopic && (await topics.lastCommitted(cursorTopic, past));
  const cursors = last && decodeCursors(last, wanted.topic + CURSORS_ENDING);
  if (cursors !== null) checkCursors(cursors, topic, wanted);
  else if (hasMessages) {
    otherForm(
      `the topic ${wanted.topic} has messages, but ${wanted.topic}${CURSORS_ENDING} has no ` +
        'cursors for them. Name another topic, or delete this one',
    );
  }
  const warnings = [topic, cursorTopic].flatMap((one) => (one === null ? [] : risksOf(one)));
  // Stopping a feed that has begun would not make its events safer.
  if (cursors === null && warnings.length > 0) otherForm(warnings.join('; '));
  return { topic, cursorTopic, cursors, warnings };
}

/** Events that Kafka loses are not sent again, and lost cursors make the feed send events twice. */
function risksOf({ name, replicas, inSyncReplicasMin, hasUncleanElections }: Topic): string[] {
  const settings = [
    ...(replicas >= 3 && inSyncReplicasMin < 2 ? ['min.insync.replicas=2'] : []),
    ...(replicas >= 2 && hasUncleanElections ? ['unclean.leader.election.enable=false'] : []),
  ];
  if (settings.length === 0) return [];
  return [
    `the topic ${name} can lose committed messages when a broker fails. Set ${settings.join(' and ')}`,
  ];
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
  if (!continues(wanted, cursors.clusterId)) {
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
  checkNotes(wanted, cursors.notes === true, `the topic ${name}`);
  if (cursors.format !== wanted.format) {
    otherForm(
      `the topic ${name} has ${cursors.format}, not ${wanted.format}. ` +
        `Give format=${cursors.format}, or name another topic`,
    );
  }
  if (topic?.id !== cursors.topicId) {
    otherForm(
      `the topic ${name} was deleted, and with it the events that its cursors have passed. ` +
        `Delete ${name}${CURSORS_ENDING} too, to start over`,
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
