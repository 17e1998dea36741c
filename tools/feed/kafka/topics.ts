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
import { retryOnlyRefusals } from './retries.ts';

export interface Topic {
  readonly name: string;
  /** A topic that is deleted and made again has another id. */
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
  /** Null asks for three, or for as many as there are brokers if they are fewer. */
  readonly replicas: number | null;
  readonly configs: Readonly<Record<string, string>>;
}

const REPLICAS = 3;
const WAIT_MS = 10_000;
const POLL_MS = 50;
const FETCH_BYTES = 1 << 20;
/** A transaction takes two offsets of a topic for cursors: its message and its marker. */
const FIRST_WINDOW_OFFSETS = 8n;

/** Looks at topics, and makes them. */
export class Topics {
  readonly #admin: Admin;
  readonly #consumer: Consumer;

  constructor(options: BaseOptions) {
    this.#admin = new Admin(options);
    // The client wants a group's name, although the feed joins none.
    this.#consumer = new Consumer({ ...options, groupId: options.clientId });
    retryOnlyRefusals(this.#admin);
    retryOnlyRefusals(this.#consumer);
  }

  /** Null if there is no such topic. */
  async describe(name: string): Promise<Topic | null> {
    const described = await this.#admin
      // Waiting for a topic that is missing would only delay its making.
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
      // A partition that is being moved lists its old replicas and its new ones.
      replicas: Math.min(...partitions.map(({ replicas }) => replicas.length)),
      inSyncReplicasMin: Number(config('min.insync.replicas') ?? Number.POSITIVE_INFINITY),
      hasUncleanElections: config('unclean.leader.election.enable') === 'true',
      cleanupPolicy: config('cleanup.policy') ?? 'delete',
      batchBytesMax: Number(config('max.message.bytes') ?? Number.POSITIVE_INFINITY),
    };
  }

  /** Makes the topic, unless somebody else has just done so, and waits until brokers know it. */
  async create(topic: NewTopic): Promise<Topic> {
    // Brokers that are down are missing from the metadata but take replicas, so only trying tells.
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
    const starts = await this.#offsets(name, ListOffsetTimestamps.EARLIEST);
    const ends = await this.#offsets(name, ListOffsetTimestamps.LATEST);
    return ends.some((end, partition) => end > starts[partition]!);
  }

  /**
   * Gives the last committed message of the first partition. The search goes from the end, so that
   * it takes no longer if the broker is behind with compaction.
   *
   * It waits until all transactions up to the offset `past` have ended. A deposed leader still
   * answers reads, but never gets past an offset that its successor has assigned.
   */
  async lastCommitted(topic: Topic, past: bigint): Promise<KafkaRecord | null> {
    const [start = 0n] = await this.#offsets(topic.name, ListOffsetTimestamps.EARLIEST);
    let end = await waitFor(
      `the leader of ${topic.name} to show the feed's last write`,
      async () => {
        const stableEnd = await this.#stableEnd(topic.name);
        return stableEnd > past ? stableEnd : null;
      },
    );
    for (let window = FIRST_WINDOW_OFFSETS; end > start; window *= 4n) {
      const from = end - window > start ? end - window : start;
      const last = await this.#lastBetween(topic, from, end);
      if (last !== null) return last;
      end = from;
    }
    return null;
  }

  async close(): Promise<void> {
    await Promise.all([this.#admin.close(), this.#consumer.close(true)]);
  }

  async #create({ name, partitions, configs }: NewTopic, replicas: number): Promise<void> {
    const all = {
      // With three replicas a commit is on two brokers, and one may be down.
      'min.insync.replicas': replicas >= 3 ? '2' : '1',
      'unclean.leader.election.enable': 'false',
      ...configs,
    };
    await this.#admin.createTopics({
      topics: [name],
      partitions,
      replicas,
      configs: Object.entries(all).map(([key, value]) => ({ name: key, value })),
    });
  }

  async #lastBetween(topic: Topic, from: bigint, end: bigint): Promise<KafkaRecord | null> {
    let last: KafkaRecord | null = null;
    for (let offset = from; offset < end; ) {
      const batches = await this.#fetch(topic, offset);
      const final = batches.at(-1);
      // Taking this for the end could give an older cursor, and so double events.
      if (final === undefined) throw new Error(`${topic.name} gave nothing at offset ${offset}`);
      for (const { attributes, records } of batches) {
        if ((attributes & IS_CONTROL) === 0) last = records.at(-1) ?? last;
      }
      offset = final.firstOffset + BigInt(final.lastOffsetDelta) + 1n;
    }
    return last;
  }

  /** Batches of aborted transactions come without their records. */
  async #fetch({ name, id }: Topic, fetchOffset: bigint) {
    // Before Kafka 3.1 a fetch names its topic. The client finds the name only of a tracked one.
    this.#consumer.topics.track(name);
    const { topics } = await this.#consumer.metadata({ topics: [name] });
    const { leader, leaderEpoch } = topics.get(name)!.partitions[0]!;
    const partition = {
      partition: 0,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset,
      lastFetchedEpoch: -1,
      partitionMaxBytes: FETCH_BYTES,
    };
    const { responses } = await this.#consumer.fetch({
      node: leader,
      topics: [{ topicId: id, partitions: [partition] }],
      isolationLevel: FetchIsolationLevels.READ_COMMITTED,
      maxWaitTime: 0,
    });
    return responses[0]?.partitions[0]?.records ?? [];
  }

  /** Gives the offset in the first partition before which no transaction is open. */
  async #stableEnd(name: string): Promise<bigint> {
    const { LATEST } = ListOffsetTimestamps;
    return (await this.#offsets(name, LATEST, FetchIsolationLevels.READ_COMMITTED))[0]!;
  }

  async #offsets(
    name: string,
    timestamp: bigint,
    isolationLevel: number = FetchIsolationLevels.READ_UNCOMMITTED,
  ): Promise<bigint[]> {
    const offsets = await this.#consumer.listOffsets({ topics: [name], timestamp, isolationLevel });
    return offsets.get(name)!;
  }
}

async function waitFor<T>(what: string, look: () => Promise<T | null>): Promise<T> {
  for (let waitedMs = 0; waitedMs < WAIT_MS; waitedMs += POLL_MS) {
    const found = await look();
    if (found !== null) return found;
    await sleep(POLL_MS);
  }
  throw new Error(`timed out after ${WAIT_MS / 1000} s waiting for ${what}`);
}
