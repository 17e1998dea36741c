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
  type Asker,
  overloaded,
} from './admission.ts';
import type { Gateway } from './api.ts';

export type GatewayRoom = Pick<Gateway, 'hasRoom' | 'onRoom' | 'limitParts'>;

/** All requests of one sort come in here. */
export class AdmissionQueue {
  readonly #gateway: Pick<Gateway, 'hasRoom' | 'onRoom'>;
  readonly #admission: Admission;
  readonly #costOf: (bytes: number) => number;
  readonly #waitingForRoom = new Set<() => void>();
  #askedForRoom = false;

  constructor(
    gateway: Pick<Gateway, 'hasRoom' | 'onRoom'>,
    admission: Admission,
    costOf: (bytes: number) => number,
  ) {
    this.#gateway = gateway;
    this.#admission = admission;
    this.#costOf = costOf;
  }

  /** Asks for admission, and refuses at once if there is no room (Admission.enter). */
  enter(
    asker: Asker,
    bytes: number,
    begin: (place: AdmissionTicket) => void,
    refuse: ((error: EvenkeelError) => void) | null,
    leftMs?: number,
  ): AdmissionTicket | null {
    if (refuse === null || this.hasRoomFor(asker, bytes))
      return this.#admission.enter(asker, this.#costOf(bytes), begin, refuse, leftMs);
    refuse(overloaded());
    return null;
  }

  waitingOf(asker: Asker): number {
    return this.#admission.waitingOf(asker);
  }

  /**
   * False while the gateway holds as much as it may, or the caller has its share of what may wait.
   * What others hold never shuts a small caller out.
   */
  hasRoomFor({ caller }: Asker, bytes = 0): boolean {
    if (this.#admission.mayWait(caller) && this.#gateway.hasRoom) return true;
    return this.#admission.isSmallBesideOthers(caller, this.#costOf(bytes));
  }

  /** Call this every LATE_LOOK_MS. */
  step(): void {
    this.#admission.step();
    this.#callWaiting();
  }

  #callWaiting(): void {
    const callbacks = [...this.#waitingForRoom];
    this.#waitingForRoom.clear();
    for (const waiter of callbacks) waiter();
  }

  /**
   * `callback` is called once, when there may be room. Any number of streams wait with one callback
   * of the gateway.
   */
  onRoom(callback: () => void): void {
    this.#waitingForRoom.add(callback);
    // If only the queue is full, `step` notices when there is room again.
    if (this.#askedForRoom || this.#gateway.hasRoom) return;
    this.#askedForRoom = true;
    this.#gateway.onRoom(() => {
      this.#askedForRoom = false;
      this.#callWaiting();
    });
  }

  forget(callback: () => void): void {
    this.#waitingForRoom.delete(callback);
  }
}

/**
 * Reads and writes are admitted separately, so that large reads don't hold up writes, nor the other
 * way round.
 */
export class AdmissionQueues {
  readonly writes: AdmissionQueue;
  readonly reads: AdmissionQueue;
  readonly #admissions: Readonly<Record<'writes' | 'reads', Admission>>;
  readonly #gateway: GatewayRoom;

  /** `onWritten` is told how long each answered write has taken, and `onCaller` of each new caller. */
  constructor(
    gateway: GatewayRoom,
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

  /** True if `step` has nothing to do until somebody asks. */
  get isIdle(): boolean {
    const { writes, reads } = this.#admissions;
    return [...writes.callers, ...reads.callers].length === 0 && writes.spared === null;
  }

  /** Call this every LATE_LOOK_MS. It refuses requests that have waited too long. */
  step(): void {
    this.#spareSmallCallers();
    this.writes.step();
    this.reads.step();
  }

  /**
   * Behind the doors nothing overtakes: even a read waits for the writes before it. So fewer writes
   * are under way while somebody asks who writes little or nothing.
   */
  #spareSmallCallers(): void {
    const { writes, reads } = this.#admissions;
    const caller = [...writes.callers, ...reads.callers].find((one) => !writes.isLarge(one));
    writes.spared =
      caller === undefined ? null : { caller, underWayMax: WRITES_BESIDE_SMALL_BYTES };
    this.#gateway.limitParts(
      caller === undefined ? Number.POSITIVE_INFINITY : PARTS_BESIDE_SMALL_BYTES,
    );
  }
}
