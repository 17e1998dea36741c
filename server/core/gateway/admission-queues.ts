import type { EvenkeelError } from '../error.ts';
import {
  GATEWAY_BYTES_MAX,
  GATEWAY_REQUESTS_MAX,
  PARTS_BESIDE_SMALL_BYTES,
  READS_ANSWER_MS_MAX,
  READS_QUANTUM,
  READS_SMALL,
  READS_UNDER_WAY,
  WRITES_ANSWER_MS_MAX,
  WRITES_BESIDE_SMALL_BYTES,
  WRITES_QUANTUM_BYTES,
  WRITES_SMALL_BYTES,
  WRITES_UNDER_WAY_BYTES,
} from '../limits.ts';
import {
  Admission,
  type AdmissionOptions,
  type AdmissionTicket,
  overloaded,
  type Requester,
} from './admission.ts';
import type { Gateway } from './api.ts';

export type GatewayCapacity = Pick<Gateway, 'hasCapacity' | 'onCapacity' | 'limitParts'>;

/**
 * The admission queue for either reads or writes. It combines admission control with the gateway's
 * memory limit: a single call is refused as `overloaded` (load shedding), and a stream waits for
 * `onCapacity` (backpressure).
 */
export class AdmissionQueue {
  readonly #gateway: Pick<Gateway, 'hasCapacity' | 'onCapacity'>;
  readonly #admission: Admission;
  readonly #costOf: (bytes: number) => number;
  readonly #waiters = new Set<() => void>();
  #isSubscribed = false;

  constructor(
    gateway: Pick<Gateway, 'hasCapacity' | 'onCapacity'>,
    admission: Admission,
    costOf: (bytes: number) => number,
  ) {
    this.#gateway = gateway;
    this.#admission = admission;
    this.#costOf = costOf;
  }

  /**
   * Requests admission: calls `begin` once the request is admitted, or `refuse` if it waits too
   * long. If the queue is full and `refuse` is given, calls it at once and returns null. `leftMs`
   * is the time until the client's deadline.
   */
  enter(
    requester: Requester,
    bytes: number,
    begin: (ticket: AdmissionTicket) => void,
    refuse: ((error: EvenkeelError) => void) | null,
    leftMs?: number,
  ): AdmissionTicket | null {
    if (refuse === null || this.hasCapacityFor(requester, bytes))
      return this.#admission.enter(requester, this.#costOf(bytes), begin, refuse, leftMs);
    refuse(overloaded());
    return null;
  }

  waitingOf(requester: Requester): number {
    return this.#admission.waitingOf(requester);
  }

  /**
   * Whether the caller may submit a request of `bytes`. False while the gateway is full or the
   * caller has used its quota of the queue, except for a caller with little load, whom others never
   * shut out.
   */
  hasCapacityFor({ caller }: Requester, bytes = 0): boolean {
    if (this.#admission.mayWait(caller) && this.#gateway.hasCapacity) return true;
    return this.#admission.isSmallBesideOthers(caller, this.#costOf(bytes));
  }

  /**
   * Refuses overdue requests, and calls the streams that wait for capacity. Call it every
   * ADMISSION_POLL_MS.
   */
  step(): void {
    this.#admission.step();
    this.#callWaiting();
  }

  #callWaiting(): void {
    const callbacks = [...this.#waiters];
    this.#waiters.clear();
    for (const waiter of callbacks) waiter();
  }

  /**
   * Calls `callback` once, when there may be capacity again. All waiting streams share one callback
   * of the gateway.
   */
  onCapacity(callback: () => void): void {
    this.#waiters.add(callback);
    // If the gateway has capacity and only the queue is full, `step` calls the waiters.
    if (this.#isSubscribed || this.#gateway.hasCapacity) return;
    this.#isSubscribed = true;
    this.#gateway.onCapacity(() => {
      this.#isSubscribed = false;
      this.#callWaiting();
    });
  }

  /** Withdraws a callback that was passed to `onCapacity`. */
  forget(callback: () => void): void {
    this.#waiters.delete(callback);
  }
}

/**
 * A server's two admission queues. Reads and writes are admitted separately, so that neither kind
 * can starve the other.
 */
export class AdmissionQueues {
  readonly writes: AdmissionQueue;
  readonly reads: AdmissionQueue;
  readonly #admissions: Readonly<Record<'writes' | 'reads', Admission>>;
  readonly #gateway: GatewayCapacity;

  /**
   * `onWritten` receives the latency of each answered write. `onCaller` is called when a caller
   * becomes active.
   */
  constructor(
    gateway: GatewayCapacity,
    nowMs: () => number,
    onWritten?: AdmissionOptions['onAnswered'],
    onCaller?: () => void,
  ) {
    this.#gateway = gateway;
    const writes = new Admission({
      nowMs,
      answerMsMax: WRITES_ANSWER_MS_MAX,
      underWay: WRITES_UNDER_WAY_BYTES,
      waitingMax: GATEWAY_BYTES_MAX,
      quantum: WRITES_QUANTUM_BYTES,
      small: WRITES_SMALL_BYTES,
      onAnswered: onWritten,
      onCaller,
    });
    const reads = new Admission({
      nowMs,
      answerMsMax: READS_ANSWER_MS_MAX,
      underWay: READS_UNDER_WAY,
      waitingMax: GATEWAY_REQUESTS_MAX,
      quantum: READS_QUANTUM,
      small: READS_SMALL,
      onCaller,
    });
    this.writes = new AdmissionQueue(gateway, writes, (bytes) => bytes);
    this.reads = new AdmissionQueue(gateway, reads, () => 1);
    this.#admissions = { writes, reads };
  }

  /** Whether `step` has nothing to do until the next request arrives. */
  get isIdle(): boolean {
    const { writes, reads } = this.#admissions;
    return [...writes.callers, ...reads.callers].length === 0 && writes.spared === null;
  }

  /**
   * Refuses requests that have waited too long, and updates the limits that protect callers with
   * little load. Call it every ADMISSION_POLL_MS.
   */
  step(): void {
    this.#protectSmallCallers();
    this.writes.step();
    this.reads.step();
  }

  /**
   * Lowers the limit on writes in flight while a caller that writes little or nothing is active.
   * After admission everything is first in, first out, so even that caller's reads would wait
   * behind large writes.
   */
  #protectSmallCallers(): void {
    const { writes, reads } = this.#admissions;
    const caller = [...writes.callers, ...reads.callers].find((one) => !writes.isLarge(one));
    writes.spared =
      caller === undefined ? null : { caller, underWayMax: WRITES_BESIDE_SMALL_BYTES };
    this.#gateway.limitParts(
      caller === undefined ? Number.POSITIVE_INFINITY : PARTS_BESIDE_SMALL_BYTES,
    );
  }
}
