import { FeedError, refuseForm } from '../error.ts';
import { checkNotes, type FeedSource, mayContinue } from '../target.ts';
import { CURSORS_ENDING, type KafkaAddress } from './address.ts';
import { decodeCursors, type KafkaFeedState } from './cursors.ts';
import type { Topic, TopicAdmin } from './topics.ts';

/**
 * The identity and fencing state of one feed process, kept across reopenings of its Kafka target.
 */
export interface FeedWriter {
  readonly id: string;
  /**
   * Whether this feed process has claimed the target, by storing its id in the Kafka topic that
   * holds the resume positions. Finding another id there afterwards means that a newer process has
   * taken over.
   */
  hasTakenOver: boolean;
  /**
   * Where this feed process last wrote to the Kafka topic that holds its resume positions, or null
   * before its first write. It detects stale reads: a broker that doesn't show this offset yet is
   * out of date.
   */
  lastWrite: CursorWrite | null;
}

/** The location of a write to the cursor topic. */
export interface CursorWrite {
  readonly topicId: string;
  readonly offset: bigint;
}

/** What a feed expects of its Kafka topics. */
export interface ExpectedTopic extends FeedSource, Pick<KafkaAddress, 'format' | 'partitions'> {
  readonly topic: string;
  readonly writer: FeedWriter;
}

/**
 * The current state of a feed's Kafka topics. A field is null if that topic, or the stored cursors,
 * don't exist yet.
 */
export interface TopicsState {
  readonly topic: Topic | null;
  readonly cursorTopic: Topic | null;
  readonly cursors: KafkaFeedState | null;
  /** Warnings about topic settings that can lose committed messages. */
  readonly warnings: readonly string[];
}

/**
 * Reads a feed's Kafka topics and stored cursors, and throws a `FeedError` unless this feed may
 * write to them.
 */
export async function inspectTopics(
  topics: Pick<TopicAdmin, 'describe' | 'hasMessages' | 'lastCommitted'>,
  wanted: ExpectedTopic,
): Promise<TopicsState> {
  const topic = await topics.describe(wanted.topic);
  // Cursors are stored before the first event. Reading in this order ensures that a feed that is
  // just starting never appears to have written events without cursors.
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
    refuseForm(
      `the topic ${wanted.topic} has messages, but ${wanted.topic}${CURSORS_ENDING} has no ` +
        'cursors for them. Name another topic, or delete this one',
    );
  }
  const warnings = [topic, cursorTopic].flatMap((one) => (one === null ? [] : risksOf(one)));
  // Refuse risky settings only for a new feed: stopping a running one would not make its events
  // safer.
  if (cursors === null && warnings.length > 0) refuseForm(warnings.join('; '));
  return { topic, cursorTopic, cursors, warnings };
}

/**
 * Returns a warning if a topic's replication settings can lose committed messages. Lost events are
 * not resent, and lost cursors cause duplicates.
 */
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

function checkTopic({ name, cleanupPolicy, partitions }: Topic, wanted: ExpectedTopic): void {
  if (cleanupPolicy.includes('compact')) {
    refuseForm(
      `the topic ${name} is compacted, and would keep only the last movement of each account. ` +
        'Set cleanup.policy=delete, or name another topic',
    );
  }
  if (wanted.partitions !== null && wanted.partitions !== partitions) {
    refuseForm(
      `the topic ${name} has ${partitions} partitions, not ${wanted.partitions}. ` +
        `Give partitions=${partitions}, or name another topic`,
    );
  }
}

function checkCursorTopic({ name, cleanupPolicy, partitions }: Topic): void {
  if (cleanupPolicy !== 'compact') {
    refuseForm(
      `the topic ${name} has cleanup.policy=${cleanupPolicy}, and would lose the cursors over ` +
        'time. Set cleanup.policy=compact',
    );
  }
  if (partitions !== 1) {
    refuseForm(
      `the topic ${name} has ${partitions} partitions, and must have 1. Name another topic`,
    );
  }
}

function checkCursors(cursors: KafkaFeedState, topic: Topic | null, wanted: ExpectedTopic): void {
  const name = wanted.topic;
  if (!mayContinue(wanted, cursors.clusterId)) {
    throw new FeedError(
      'other_cluster',
      `the topic ${name} has the events of cluster ${cursors.clusterId}, and this is cluster ` +
        `${wanted.clusterId}. Name another topic`,
    );
  }
  if (cursors.feedName !== wanted.feedName) {
    refuseForm(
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
    refuseForm(
      `the topic ${name} has ${cursors.format}, not ${wanted.format}. ` +
        `Give format=${cursors.format}, or name another topic`,
    );
  }
  if (topic?.id !== cursors.topicId) {
    refuseForm(
      `the topic ${name} was deleted, and with it the events that its cursors have passed. ` +
        `Delete ${name}${CURSORS_ENDING} too, to start over`,
    );
  }
  if (topic.partitions !== cursors.partitions && wanted.partitions === null) {
    refuseForm(
      `the topic ${name} had ${cursors.partitions} partitions and now has ${topic.partitions}, so ` +
        'accounts would move to other partitions. Let its consumers read to the end, then give ' +
        `partitions=${topic.partitions}`,
    );
  }
}
