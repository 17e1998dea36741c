import {
  type API,
  addPartitionsToTxnV3,
  type BaseOptions,
  type Callback,
  kGetApi,
  Producer,
} from '@platformatic/kafka';
import type { Compression } from './address.ts';
import { type KafkaMessage, requestsOf } from './messages.ts';
import { retryOnlyRefusals } from './retries.ts';

/**
 * Kafka transaction timeout. The broker aborts a transaction that stays open longer, and consumers
 * are blocked until then.
 */
const TRANSACTION_MS = 30_000;
const BATCH_BYTES_MAX = 1_000_000;

/** The offset that a broker assigned to the first message of a batch. */
export interface BatchOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
}

/** Writes Kafka transactions under one transactional id. After any error it must be closed. */
export class TransactionalProducer {
  readonly #producer: PinnedApiProducer;

  constructor(options: BaseOptions, transactionalId: string, compression: Compression) {
    this.#producer = new PinnedApiProducer({
      ...options,
      transactionalId,
      idempotent: true,
      timeout: TRANSACTION_MS,
      compression,
      // The client library's default claims to be producer 0, which a broker refuses once it knows
      // the transactional id.
      producerId: -1n,
      producerEpoch: -1,
    });
    retryOnlyRefusals(this.#producer);
  }

  /**
   * Fences earlier producers with the same transactional id, and waits for their last transaction
   * to end.
   */
  async fence(): Promise<void> {
    await (await this.#producer.beginTransaction()).cancel();
  }

  /**
   * Writes a message in a transaction and aborts it, so that `read_committed` consumers never see
   * it. Returns its offset, which only the current leader can assign, because all in-sync replicas
   * must confirm the write.
   */
  async probe(message: KafkaMessage): Promise<bigint> {
    const transaction = await this.#producer.beginTransaction();
    const sent = await transaction.send({ messages: [message] });
    await transaction.abort();
    return offsetIn(sent.offsets ?? [], message.topic);
  }

  /**
   * Writes all messages in one transaction, and returns the offsets of their batches.
   * `batchBytesMax` is the topic's `max.message.bytes`.
   */
  async commit(messages: readonly KafkaMessage[], batchBytesMax: number): Promise<BatchOffset[]> {
    const transaction = await this.#producer.beginTransaction();
    const offsets: BatchOffset[] = [];
    for (const request of requestsOf(messages, Math.min(batchBytesMax, BATCH_BYTES_MAX))) {
      const sent = await transaction.send({ messages: request });
      offsets.push(...(sent.offsets ?? []));
    }
    await transaction.commit();
    return offsets;
  }

  /** Makes the brokers write a commit or abort marker, without any message, to each partition. */
  async end(
    outcome: 'commit' | 'abort',
    partitions: readonly Pick<KafkaMessage, 'topic' | 'partition'>[],
  ): Promise<void> {
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    // Refresh the metadata, because the client takes each partition modulo the count that it knows.
    const metadata = await this.#producer.metadata({ topics, forceUpdate: true });
    const transaction = await this.#producer.beginTransaction();
    const empty = partitions.map((one) => ({ ...one, value: Buffer.alloc(0) }));
    await transaction.addPartitions(metadata, empty);
    await transaction[outcome]();
  }

  close(): Promise<void> {
    return this.#producer.close(true);
  }
}

/**
 * Returns the offset of the only message that a transaction wrote to `topic`. Throws if it got
 * none.
 */
export function offsetIn(offsets: readonly BatchOffset[], topic: string): bigint {
  const offset = offsets.find((one) => one.topic === topic)?.offset ?? -1n;
  if (offset < 0n) throw new Error(`a write to ${topic} was given no offset`);
  return offset;
}

class PinnedApiProducer extends Producer {
  /**
   * Pins AddPartitionsToTxn to version 3. Later versions are for brokers only, so the client
   * library's choice of the newest would need the ACL right ClusterAction.
   */
  override [kGetApi]<Request extends unknown[], Response>(
    name: string,
    callback: Callback<API<Request, Response>>,
  ): void {
    if (name !== 'AddPartitionsToTxn') super[kGetApi](name, callback);
    else callback(null, addPartitionsToTxnV3.api as unknown as API<Request, Response>);
  }
}
