import { setTimeout as sleep } from 'node:timers/promises';
import {
  Admin,
  type BaseOptions,
  ConfigResourceTypes,
  Consumer,
  FetchIsolationLevels,
  IS_CONTROL,
  type KafkaRecord,
  ListOffsetTimestamps,
} from '@platformatic/kafka';
import { wasRefused } from './failure.ts';
import type { BatchOffset } from './producer.ts';
import { retryOnlyRefusals } from './retries.ts';

export interface Topic {
  readonly name: string;
  /** Kafka's topic id, which changes if the topic is deleted and recreated. */
  readonly id: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly inSyncReplicasMin: number;
  readonly hasUncleanElections: boolean;
  readonly cleanupPolicy: string;
  readonly batchBytesMax: number;
}

export interface NewTopic {
  readonly name: string;
  readonly partitions: number;
  /** Replication factor. Null means 3, or the number of brokers if there are fewer. */
  readonly replicas: number | null;
  readonly configs: Readonly<Record<string, string>>;
}

/** A Kafka partition whose last messages are not followed by a commit or abort marker. */
export interface OpenTransaction {
  readonly topic: string;
  readonly partition: number;
  /** Offset of the first message without a marker: the partition's last stable offset. */
  readonly offset: bigint;
  readonly last: KafkaRecord;
}

const { READ_COMMITTED, READ_UNCOMMITTED } = FetchIsolationLevels;
const { EARLIEST, LATEST } = ListOffsetTimestamps;
const REPLICAS = 3;
const WAIT_MS = 10_000;
const POLL_MS_MAX = 50;
const FETCH_BYTES = 1 << 20;
/**
 * Number of offsets first read when searching a partition backwards. A transaction takes 2 offsets
 * of the cursor topic: its message and its marker.
 */
const FIRST_WINDOW_OFFSETS = 8n;

/** Describes and creates Kafka topics, and reads the ends of their partitions. */
export class TopicAdmin {
  readonly #admin: Admin;
  readonly #consumer: Consumer;

  constructor(options: BaseOptions) {
    this.#admin = new Admin(options);
    // The client library requires a group id, although the feed joins no group.
    this.#consumer = new Consumer({ ...options, groupId: options.clientId });
    retryOnlyRefusals(this.#admin);
    retryOnlyRefusals(this.#consumer);
  }

  /** Returns a topic's layout and settings, or null if it doesn't exist. */
  async describe(name: string): Promise<Topic | null> {
    const described = await this.#admin
      // No retries: waiting for a missing topic would only delay its creation.
      .metadata({ topics: [name], forceUpdate: true, retries: 0 })
      .catch((error: unknown) => {
        if ((error as Error).message === `Unknown topic ${name}.`) return null;
        throw error;
      });
    if (described === null) return null;
    const { id, partitions } = described.topics.get(name)!;
    const [resource] = await this.#admin.describeConfigs({
      resources: [{ resourceType: ConfigResourceTypes.TOPIC, resourceName: name }],
    });
    const config = (key: string) => resource?.configs.find((one) => one.name === key)?.value;
    return {
      name,
      id,
      partitions: partitions.length,
      // A partition that is being reassigned lists both its old and its new replicas.
      replicas: Math.min(...partitions.map(({ replicas }) => replicas.length)),
      inSyncReplicasMin: Number(config('min.insync.replicas') ?? Number.POSITIVE_INFINITY),
      hasUncleanElections: config('unclean.leader.election.enable') === 'true',
      cleanupPolicy: config('cleanup.policy') ?? 'delete',
      batchBytesMax: Number(config('max.message.bytes') ?? Number.POSITIVE_INFINITY),
    };
  }

  /** Creates a topic, unless it was created concurrently, and waits until the brokers know it. */
  async create(topic: NewTopic): Promise<Topic> {
    // Brokers that are down are missing from the metadata but can be assigned replicas, so find the
    // number by trying.
    for (let replicas = topic.replicas ?? REPLICAS; ; replicas -= 1) {
      try {
        await this.#create(topic, replicas);
        break;
      } catch (error) {
        if (wasRefused(error, 'TOPIC_ALREADY_EXISTS')) break;
        const mayHaveFewer = topic.replicas === null && replicas > 1;
        if (!mayHaveFewer || !wasRefused(error, 'INVALID_REPLICATION_FACTOR')) throw error;
      }
    }
    return waitFor(`the new topic ${topic.name}`, () => this.describe(topic.name));
  }

  async hasMessages({ name }: Topic): Promise<boolean> {
    const starts = await this.#offsets(name, EARLIEST);
    const ends = await this.#offsets(name, LATEST);
    return ends.some((end, partition) => end > starts[partition]!);
  }

  async openTransactions(topic: Topic): Promise<OpenTransaction[]> {
    const ends = await this.#offsets(topic.name, LATEST);
    const stableEnds = await this.#offsets(topic.name, LATEST, READ_COMMITTED);
    const open: OpenTransaction[] = [];
    for (const [partition, offset] of stableEnds.entries()) {
      const last = await this.#last(topic, partition, offset, ends[partition]!, READ_UNCOMMITTED);
      if (last !== null) open.push({ topic: topic.name, partition, offset, last });
    }
    return open;
  }

  /**
   * Waits until each of the batches is followed by a transaction marker, so that consumers can read
   * it.
   */
  async waitForMarkers(offsets: readonly BatchOffset[]): Promise<void> {
    const topics = [...new Set(offsets.map(({ topic }) => topic))];
    const request = { topics, timestamp: LATEST, isolationLevel: READ_COMMITTED };
    await waitFor(`Kafka to complete a commit in ${topics.join(' and ')}`, async () => {
      const ends = await this.#consumer.listOffsets(request);
      const isStable = (one: BatchOffset) => ends.get(one.topic)![one.partition]! > one.offset;
      return offsets.every(isStable) ? true : null;
    });
  }

  /** Waits until no transaction is open in the topic. Throws after `WAIT_MS`. */
  async waitUntilStable(topic: Topic): Promise<void> {
    await waitFor(`a hanging transaction in ${topic.name} to end`, async () =>
      (await this.openTransactions(topic)).length === 0 ? true : null,
    );
  }

  /**
   * Returns the last committed message of a partition, or null if there is none.
   *
   * A deposed partition leader still answers, with stale data. To rule that out, pass the offset of
   * a recent write as `past`: this then waits until the partition's last stable offset is beyond
   * it. Pass -1 not to wait.
   */
  async lastCommitted(topic: Topic, past: bigint, partition = 0): Promise<KafkaRecord | null> {
    const start = (await this.#offsets(topic.name, EARLIEST))[partition] ?? 0n;
    const end = await waitFor(
      `the leader of ${topic.name} to show the feed's last write`,
      async () => {
        const stableEnd = (await this.#offsets(topic.name, LATEST, READ_COMMITTED))[partition]!;
        return stableEnd > past ? stableEnd : null;
      },
    );
    return this.#last(topic, partition, start, end, READ_COMMITTED);
  }

  async close(): Promise<void> {
    await Promise.all([this.#admin.close(), this.#consumer.close(true)]);
  }

  async #create({ name, partitions, configs }: NewTopic, replicas: number): Promise<void> {
    // With 3 replicas a commit is on 2 brokers, so one may be down.
    const needed = { 'min.insync.replicas': replicas >= 3 ? '2' : '1', ...configs };
    const create = (all: Readonly<Record<string, string>>) =>
      this.#admin.createTopics({
        topics: [name],
        partitions,
        replicas,
        configs: Object.entries(all).map(([key, value]) => ({ name: key, value })),
      });
    await create({ 'unclean.leader.election.enable': 'false', ...needed }).catch(
      (error: unknown) => {
        // Some managed services refuse this setting with any value. The topic's value is checked later.
        if (!wasRefused(error, 'POLICY_VIOLATION')) throw error;
        return create(needed);
      },
    );
  }

  /**
   * Returns the last record between the offsets `start` and `end`, or null. It searches backwards
   * in growing windows, so it is no slower when compaction lags.
   */
  async #last(
    topic: Topic,
    partition: number,
    start: bigint,
    end: bigint,
    isolationLevel: number,
  ): Promise<KafkaRecord | null> {
    let last: KafkaRecord | null = null;
    for (let to = end, window = FIRST_WINDOW_OFFSETS; last === null && to > start; window *= 4n) {
      const from = to - window > start ? to - window : start;
      for (let offset = from; offset < to;) {
        const batches = await this.#fetch(topic, partition, offset, isolationLevel);
        const final = batches.at(-1);
        // Treating this as the end could return an older cursor, and so duplicate events.
        if (final === undefined) throw new Error(`${topic.name} gave nothing at offset ${offset}`);
        for (const { attributes, records } of batches) {
          if ((attributes & IS_CONTROL) === 0) last = records.at(-1) ?? last;
        }
        offset = final.firstOffset + BigInt(final.lastOffsetDelta) + 1n;
      }
      to = from;
    }
    return last;
  }

  /**
   * Fetches a partition's record batches from `fetchOffset` on. Under `READ_COMMITTED`, the batches
   * of aborted transactions have no records.
   */
  async #fetch({ name, id }: Topic, index: number, fetchOffset: bigint, isolationLevel: number) {
    // Before Kafka 3.1 a fetch names its topic, and the client library knows the names of tracked
    // topics only.
    this.#consumer.topics.track(name);
    const { topics } = await this.#consumer.metadata({ topics: [name] });
    const { leader, leaderEpoch } = topics.get(name)!.partitions[index]!;
    const partition = {
      partition: index,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset,
      lastFetchedEpoch: -1,
      partitionMaxBytes: FETCH_BYTES,
    };
    const { responses } = await this.#consumer.fetch({
      node: leader,
      topics: [{ topicId: id, partitions: [partition] }],
      isolationLevel,
      maxWaitTime: 0,
    });
    return responses[0]?.partitions[0]?.records ?? [];
  }

  /**
   * Returns each partition's earliest or latest offset. Under `READ_COMMITTED`, the latest is where
   * the first open transaction begins.
   */
  async #offsets(
    name: string,
    timestamp: bigint,
    isolationLevel: number = READ_UNCOMMITTED,
  ): Promise<bigint[]> {
    const offsets = await this.#consumer.listOffsets({ topics: [name], timestamp, isolationLevel });
    return offsets.get(name)!;
  }
}

async function waitFor<T>(what: string, poll: () => Promise<T | null>): Promise<T> {
  for (let waitedMs = 0; waitedMs < WAIT_MS;) {
    const found = await poll();
    if (found !== null) return found;
    const pauseMs = Math.min(waitedMs + 1, POLL_MS_MAX);
    await sleep(pauseMs);
    waitedMs += pauseMs;
  }
  throw new Error(`timed out after ${WAIT_MS / 1000} s waiting for ${what}`);
}
