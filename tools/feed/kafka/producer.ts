import {
  type API,
  addPartitionsToTxnV3,
  type BaseOptions,
  type Callback,
  type CallbackWithPromise,
  kGetApi,
  kPerformWithRetry,
  Producer,
  ResponseError,
} from '@platformatic/kafka';
import { type Message, requestsOf } from './messages.ts';

/** The broker aborts a transaction that stays open longer. Consumers wait for it until then. */
const TRANSACTION_MS = 30_000;
const BATCH_BYTES_MAX = 1_000_000;

/** Writes transactions under one transactional id. After any error it must be closed. */
export class TransactionalProducer {
  readonly #producer: CarefulProducer;

  constructor(options: BaseOptions, transactionalId: string) {
    this.#producer = new CarefulProducer({
      ...options,
      transactionalId,
      idempotent: true,
      timeout: TRANSACTION_MS,
      compression: 'zstd',
      // The client's default claims to be producer 0, which a broker refuses once it knows the id.
      producerId: -1n,
      producerEpoch: -1,
    });
  }

  /** Shuts out earlier producers of the id, and waits for their last transaction to end. */
  async fence(): Promise<void> {
    await (await this.#producer.beginTransaction()).cancel();
  }

  /** Stores all messages or none. `batchBytesMax` is the topic's `max.message.bytes`. */
  async commit(messages: readonly Message[], batchBytesMax: number): Promise<void> {
    const transaction = await this.#producer.beginTransaction();
    for (const request of requestsOf(messages, Math.min(batchBytesMax, BATCH_BYTES_MAX))) {
      await transaction.send({ messages: request });
    }
    await transaction.commit();
  }

  close(): Promise<void> {
    return this.#producer.close(true);
  }
}

/** Corrects two things in the client's transactions. */
class CarefulProducer extends Producer {
  /**
   * From version 4 on AddPartitionsToTxn is for brokers alone. The client would take the newest,
   * and so need the right ClusterAction wherever there are ACLs.
   */
  override [kGetApi]<Request extends unknown[], Response>(
    name: string,
    callback: Callback<API<Request, Response>>,
  ): void {
    if (name !== 'AddPartitionsToTxn') super[kGetApi](name, callback);
    else callback(null, addPartitionsToTxnV3.api as unknown as API<Request, Response>);
  }

  /**
   * Repeats a request only if the broker has answered it. A commit without an answer may still be
   * on its way, and would commit half of the next transaction if it arrived late. Opening the
   * target anew gives a new epoch, under which the broker refuses it.
   */
  override [kPerformWithRetry]<Result>(
    operationId: string,
    operation: (callback: Callback<Result>, attempt: number) => void,
    callback: CallbackWithPromise<Result>,
    attempt?: number,
    errors?: Error[],
    shouldSkipRetry?: (error: Error) => boolean,
    retryLimit?: number,
  ) {
    const skips = (error: Error) =>
      !(error instanceof ResponseError) || shouldSkipRetry?.(error) === true;
    return super[kPerformWithRetry](
      operationId,
      operation,
      callback,
      attempt,
      errors,
      skips,
      retryLimit,
    );
  }
}
