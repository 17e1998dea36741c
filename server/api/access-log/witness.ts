import { type ServiceError, status } from '@grpc/grpc-js';
import type { GetAccessLogHeadResponse } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { AccessLog } from './access-log.ts';
import { headSchema, RECORD_CHAINS } from './format.ts';
import { FIRST_WITNESS_MS, WITNESS_MS } from './limits.ts';

export interface WitnessedPeer {
  readonly id: number;
  /** Fetches the newest hashes of the peer's access log (GetAccessLogHead), with a deadline. */
  fetchHeads(): Promise<GetAccessLogHeadResponse>;
}

/**
 * Records the newest hashes of the peers' access logs every minute, so that a rewritten log is
 * detectable. Records are only appended, because only those made before a forgery expose it.
 */
export class LogWitness {
  readonly #accessLog: AccessLog;
  readonly #others: () => readonly WitnessedPeer[];
  readonly #log: LogLine;
  readonly #lastHashes = new Map<string, string>();
  readonly #failing = new Set<number>();
  #timer: NodeJS.Timeout;
  #isClosed = false;

  constructor(accessLog: AccessLog, others: () => readonly WitnessedPeer[], log: LogLine) {
    this.#accessLog = accessLog;
    this.#others = others;
    this.#log = log;
    this.#timer = this.#roundIn(FIRST_WITNESS_MS);
  }

  async round(): Promise<void> {
    await Promise.all(
      this.#others().map((other) =>
        this.#record(other).catch((error: Error) => this.#warnOnce(other.id, error)),
      ),
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #roundIn(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => {
      this.#timer = this.#roundIn(WITNESS_MS);
      void this.round();
    }, delayMs).unref();
  }

  async #record(other: WitnessedPeer): Promise<void> {
    const response = await other.fetchHeads();
    if (response.serverId !== other.id)
      throw new Error(`its address is in use by server ${response.serverId}`);
    for (const chain of RECORD_CHAINS) {
      const reported = response[chain];
      const head = headSchema.parse({ line: Number(reported?.line), hash: reported?.hash });
      const key = `${other.id} ${chain}`;
      if (head.line === 0 || this.#lastHashes.get(key) === head.hash) continue;
      await this.#accessLog.recordHead(chain, other.id, head);
      this.#lastHashes.set(key, head.hash);
    }
    this.#failing.delete(other.id);
  }

  #warnOnce(peer: number, error: Error): void {
    const isOlderRelease = (error as ServiceError).code === status.UNIMPLEMENTED;
    if (isOlderRelease || this.#isClosed || this.#failing.has(peer)) return;
    this.#failing.add(peer);
    this.#log('warn', "can't record the position of a peer's access log", {
      peer,
      error: error.message,
    });
  }
}
