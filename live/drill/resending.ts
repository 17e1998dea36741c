import type { Reading } from '../../sim/load/readings.ts';
import type { NewRequest, Requests } from '../../sim/load/requests.ts';
import { type Promised, Succession } from '../../sim/load/succession.ts';

/**
 * Does what applications must do after a disaster promotion: once a client has switched to the new
 * cluster, it resends the requests that may have been lost.
 */
export class Resending {
  sentAgain = 0;
  readonly #succession: Succession;
  readonly #send: (request: NewRequest) => void;
  /**
   * For each client that has not yet switched to the promoted cluster, the indexes of the requests
   * that the predecessor cluster answered.
   */
  readonly #waiting: Map<number, number[]>;

  /**
   * Must be called before the promoted server starts, while all responses so far are from the
   * predecessor cluster.
   */
  constructor(
    requests: Requests,
    promised: Promised,
    clients: number,
    send: (request: NewRequest) => void,
  ) {
    const succession = new Succession(requests, promised);
    requests.succession = succession;
    this.#succession = succession;
    this.#send = send;
    this.#waiting = new Map(Array.from({ length: clients }, (_, i) => [i, succession.leave(i)]));
  }

  get haveAllFollowed(): boolean {
    return this.#waiting.size === 0;
  }

  answeredByFormer(client: number, row: number): void {
    this.#succession.formerRows.add(row);
    const waiting = this.#waiting.get(client);
    if (waiting === undefined) this.#repeat(row);
    else waiting.push(row);
  }

  followed(client: number): void {
    const rows = this.#waiting.get(client) ?? [];
    this.#waiting.delete(client);
    for (const row of rows) this.#repeat(row);
  }

  /**
   * Whether a read may be used in the safety checks. It may not if the predecessor cluster answered
   * it at or after `resendFrom` and the promotion was lossy, because it may show lost transfers.
   */
  counts({ row }: Reading, answeredNs: bigint): boolean {
    const { promised, formerRows } = this.#succession;
    return promised.isLossless || !formerRows.has(row) || answeredNs < promised.resendFrom;
  }

  #repeat(row: number): void {
    const request = this.#succession.toSendAgain(row);
    if (request === null) return;
    this.sentAgain += 1;
    this.#send(request);
  }
}
