import { type CutoverNotice, PromotionCutover } from '../../sim/load/promotion-cutover.ts';
import type { LoadReadResult } from '../../sim/load/read-results.ts';
import type { NewRequest, RequestTable } from '../../sim/load/requests.ts';

/**
 * After a disaster, a surviving server founds a new cluster, which may lack the last acknowledged
 * writes. This does what applications must then do: once a client has switched to the new cluster,
 * it resends the requests that may have been lost.
 */
export class Resender {
  sentAgain = 0;
  readonly #succession: PromotionCutover;
  readonly #send: (request: NewRequest) => void;
  /**
   * For each client that has not yet switched to the new cluster after a disaster failover, the
   * indexes of its requests that the old cluster answered.
   */
  readonly #waiting: Map<number, number[]>;

  /**
   * Create it before the server that founds the new cluster starts, because it attributes all
   * responses so far to the old cluster. `promised` says which writes may have been lost.
   */
  constructor(
    requests: RequestTable,
    promised: CutoverNotice,
    clients: number,
    send: (request: NewRequest) => void,
  ) {
    const succession = new PromotionCutover(requests, promised);
    requests.cutover = succession;
    this.#succession = succession;
    this.#send = send;
    this.#waiting = new Map(Array.from({ length: clients }, (_, i) => [i, succession.leave(i)]));
  }

  get haveAllSwitched(): boolean {
    return this.#waiting.size === 0;
  }

  onPredecessorAnswer(client: number, row: number): void {
    this.#succession.oldRows.add(row);
    const waiting = this.#waiting.get(client);
    if (waiting === undefined) this.#repeat(row);
    else waiting.push(row);
  }

  onSwitched(client: number): void {
    const rows = this.#waiting.get(client) ?? [];
    this.#waiting.delete(client);
    for (const row of rows) this.#repeat(row);
  }

  /**
   * Whether a read may be used in the safety checks after a failover to a new cluster. It may not
   * if it could show transfers that the failover lost: the old cluster answered it, at a time
   * (`answeredNs`) from which writes may be lost.
   */
  isCheckable({ row }: LoadReadResult, answeredNs: bigint): boolean {
    const { promised, oldRows } = this.#succession;
    return promised.isLossless || !oldRows.has(row) || answeredNs < promised.resendFrom;
  }

  #repeat(row: number): void {
    const request = this.#succession.toSendAgain(row);
    if (request === null) return;
    this.sentAgain += 1;
    this.#send(request);
  }
}
