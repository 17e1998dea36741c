import type { BaseOptions, ConnectionOptions } from '@platformatic/kafka';
import { type EventRun, type FeedSource, type FeedTarget, runEnd } from '../target.ts';
import { CURSORS_ENDING, type KafkaAddress, topicOf } from './address.ts';
import { brokerProbe, findBrokers } from './brokers.ts';
import { CURSORS_KEY, encodeCursors, type KafkaFeedState } from './cursors.ts';
import { failureOf } from './failure.ts';
import { endHanging } from './hanging.ts';
import { type ExpectedTopic, type FeedWriter, inspectTopics } from './inspect.ts';
import { messagesOf, numbered } from './messages.ts';
import { offsetIn, TransactionalProducer } from './producer.ts';
import { type Topic, TopicAdmin } from './topics.ts';

const PARTITIONS = 12;
const BATCH_EVENTS = 8_192;
const GATHER_MS = 100;
/**
 * Segment size of the cursor topic. Compaction skips the active segment, which by default grows to
 * 1 GiB.
 */
const CURSOR_SEGMENT_BYTES = 64 << 20;

/**
 * A dummy message that the feed writes and aborts in the topic that holds its resume positions. A
 * read of that topic is known to be current once it gets past the dummy's offset. The dummy has its
 * own key, so that log compaction never lets it replace the real positions.
 */
const PROBE = { partition: 0, key: Buffer.from('evenkeel-probe'), value: Buffer.from('{}') };

/**
 * Timeouts and retries of the Kafka client. They need only cover a broker's brief refusals, because
 * the feed retries by itself.
 */
const TIMEOUTS = {
  connectTimeout: 10_000,
  requestTimeout: 30_000,
  timeout: 30_000,
  metadataMaxAge: 60_000,
  retries: 8,
  retryDelay: (_client: object, _operation: string, attempt: number) => 2 ** (attempt + 1),
};

export async function openKafka(
  address: KafkaAddress,
  credentials: ConnectionOptions,
  source: FeedSource,
  writer: FeedWriter,
): Promise<FeedTarget> {
  const topic = topicOf(address, source.feedName);
  const wanted = { ...address, ...source, topic, writer };
  const shared = { ...TIMEOUTS, ...credentials, clientId: `evenkeel-feed-${source.feedName}` };
  const bootstrapBrokers = await findBrokers(address.brokers, brokerProbe(shared)).catch(
    (error: unknown) => {
      throw failureOf(error, topic);
    },
  );
  const options: BaseOptions = { ...shared, bootstrapBrokers };
  const topics = new TopicAdmin(options);
  // The transactional id is the topic's name, so all feeds that could write to the topic fence each
  // other.
  const producer = new TransactionalProducer(options, topic, address.compression);
  try {
    return await takeOver(topics, producer, wanted, address.replicas);
  } catch (error) {
    await Promise.all([producer.close(), topics.close()]);
    throw failureOf(error, topic);
  }
}

/**
 * Validates or creates the topics, fences earlier feeds, ends hanging transactions, and stores this
 * writer's id with the cursors.
 */
async function takeOver(
  topics: TopicAdmin,
  producer: TransactionalProducer,
  wanted: ExpectedTopic,
  replicas: number | null,
): Promise<FeedTarget> {
  // Inspect first: a feed that is refused or superseded must not fence the legitimate one.
  const before = await inspectTopics(topics, {
    ...wanted,
    writer: await asVisible(topics, wanted),
  });
  await producer.fence();
  const cursorTopic =
    before.cursorTopic ??
    (await topics.create({
      name: wanted.topic + CURSORS_ENDING,
      partitions: 1,
      replicas,
      configs: { 'cleanup.policy': 'compact', 'segment.bytes': `${CURSOR_SEGMENT_BYTES}` },
    }));
  const topic =
    before.topic ??
    (await topics.create({
      name: wanted.topic,
      partitions: wanted.partitions ?? PARTITIONS,
      replicas,
      configs: { 'cleanup.policy': 'delete' },
    }));
  const ended = await endHanging(topics, producer, topic, cursorTopic);
  // Only now is the earlier feed unable to commit, so only a read that gets past this write is
  // current.
  const offset = await producer.probe({ ...PROBE, topic: cursorTopic.name });
  wanted.writer.lastWrite = { topicId: cursorTopic.id, offset };
  const { cursors, warnings, ...now } = await inspectTopics(topics, wanted);
  // A lagging broker may not know the topics, which must not be mistaken for a new target.
  if (now.topic?.id !== topic.id || now.cursorTopic?.id !== cursorTopic.id) {
    throw new Error(`the brokers don't agree yet on the topic ${topic.name} and its cursors`);
  }
  const target = openedTarget(
    { producer, topics, topic, warnings: [...ended, ...warnings], writer: wanted.writer },
    {
      clusterId: wanted.clusterId,
      feedName: wanted.feedName,
      writerId: wanted.writer.id,
      format: wanted.format,
      notes: wanted.notes === true,
      topicId: topic.id,
      partitions: topic.partitions,
      after: cursors?.after ?? wanted.after,
      positions: cursors?.positions ?? new Map(),
    },
  );
  await target.write([]);
  wanted.writer.hasTakenOver = true;
  return target;
}

/**
 * Returns the fencing state with which this feed process should check who owns its Kafka target.
 *
 * Normally that is `writer`. But if the process's last write of its resume positions still has no
 * commit marker, reads stop before it, and may show the previous process as the owner. That must
 * not be mistaken for a takeover by a newer process, which would have ended the hanging write. So
 * in that case the state is reset to "has not taken over yet".
 */
async function asVisible(
  topics: TopicAdmin,
  { topic, writer }: ExpectedTopic,
): Promise<FeedWriter> {
  const { lastWrite } = writer;
  const cursorTopic = lastWrite && (await topics.describe(topic + CURSORS_ENDING));
  if (lastWrite === null || cursorTopic?.id !== lastWrite.topicId) return writer;
  const [open] = await topics.openTransactions(cursorTopic);
  const hangs = open !== undefined && open.offset <= lastWrite.offset;
  return hangs ? { ...writer, hasTakenOver: false, lastWrite: null } : writer;
}

interface Opened {
  readonly producer: TransactionalProducer;
  readonly topics: TopicAdmin;
  readonly topic: Topic;
  readonly warnings: readonly string[];
  readonly writer: FeedWriter;
}

/** Returns the target for a topic that the feed has taken over, starting at `initial`. */
function openedTarget(opened: Opened, initial: KafkaFeedState): FeedTarget {
  const { producer, topics, topic, warnings, writer } = opened;
  let stored = initial;
  const write = async (runs: readonly EventRun[]): Promise<void> => {
    const positions = new Map(stored.positions);
    for (const run of runs) positions.set(run.unit, runEnd(run));
    const cursors = { ...stored, positions };
    const closing = {
      topic: topic.name + CURSORS_ENDING,
      partition: 0,
      key: Buffer.from(CURSORS_KEY),
      value: encodeCursors(cursors),
    };
    // Each commit and each open writes to the cursor topic, so its offsets serve as transaction
    // numbers.
    const { topicId, offset: number } = writer.lastWrite!;
    const events = messagesOf(runs, cursors.format, topic);
    const messages = [...numbered(events, number), ...numbered([closing], number)];
    try {
      const placed = await producer.commit(messages, topic.batchBytesMax);
      writer.lastWrite = { topicId, offset: offsetIn(placed, closing.topic) };
      // Kafka acknowledges a commit before it writes the markers, and only an open ends a hanging
      // transaction.
      await topics.waitForMarkers(placed);
    } catch (error) {
      throw failureOf(error, topic.name);
    }
    stored = cursors;
  };
  const close = async (): Promise<void> => {
    await Promise.all([producer.close(), topics.close()]);
  };
  const { positions, after } = initial;
  return {
    positions,
    after,
    warnings,
    batchEvents: BATCH_EVENTS,
    gatherMs: GATHER_MS,
    write,
    close,
  };
}
