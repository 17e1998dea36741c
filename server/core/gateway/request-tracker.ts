import { invariant } from '../../../consensus/invariant.ts';
import type { EvenkeelError } from '../error.ts';
import { GATEWAY_BYTES_MAX, GATEWAY_REQUESTS_MAX } from '../limits.ts';
import type { Callback, RequestHandle } from './api.ts';
import { countEnded, hasResult } from './coalescing.ts';
import type { OpenRequests } from './open-requests.ts';

type Outcome = keyof RequestTracker['ends'];

/**
 * Maps an error code to the counter of ended requests that it increments. Other codes count as
 * `refused`.
 */
const OUTCOMES: Readonly<Record<string, Outcome>> = {
  disk_full: 'diskFull',
  unavailable: 'sentAway',
};

/**
 * Counts a gateway's unanswered requests and their bytes, for backpressure: at the limits, the
 * server stops reading from its clients' streams until `onCapacity` calls back.
 */
export class RequestTracker {
  /** Number of requests that have ended, by outcome. */
  readonly ends = { answered: 0, refused: 0, diskFull: 0, sentAway: 0, cancelled: 0 };
  /**
   * Requests that arrived before this server had learned the cluster's topology, and so can't be
   * routed yet, in order of arrival.
   */
  readonly held = new Set<{ run(): void }>();
  readonly open: OpenRequests;
  requests = 0;
  bytes = 0;
  readonly #waiters: (() => void)[] = [];

  constructor(open: OpenRequests) {
    this.open = open;
  }

  get hasCapacity(): boolean {
    return this.bytes < GATEWAY_BYTES_MAX && this.requests < GATEWAY_REQUESTS_MAX;
  }

  /** Calls back once, the next time that a request ends and leaves the load below the limits. */
  onCapacity(callback: () => void): void {
    this.#waiters.push(callback);
  }

  /**
   * Adds a new request to the counts of unanswered requests and bytes. It does not begin it: the
   * caller must call `run` on the result, or put it into `held` if it can't be routed yet.
   */
  track<Answer>(arrival: GatewayCall<Answer>): TrackedRequest<Answer> {
    this.requests += arrival.messages;
    this.bytes += arrival.bytes;
    return new TrackedRequest(arrival, this);
  }

  /**
   * Subtracts ended requests and their bytes from the counts. If these are then below the limits,
   * calls the callbacks that wait for capacity.
   */
  release(requests: number, bytes: number): void {
    this.requests -= requests;
    this.bytes -= bytes;
    invariant(this.requests >= 0 && this.bytes >= 0, 'more load is released than was tracked');
    invariant(this.requests > 0 || this.bytes === 0, 'the gateway holds bytes of no request');
    if (this.#waiters.length === 0 || !this.hasCapacity) return;
    for (const callback of this.#waiters.splice(0)) callback();
  }
}

/** A client's read or write as it arrives at the gateway. */
export interface GatewayCall<Answer> {
  /** Size that counts towards the gateway's load. */
  readonly bytes: number;
  /**
   * Number of client messages in the request: 1, or one for each independent transfer that was
   * combined into it.
   */
  readonly messages: number;
  /** The empty answer that accompanies an error. */
  readonly none: Answer;
  readonly done: Callback<Answer>;
  /** Starts the work, which ends by calling `finish`. Returns a handle if it can be cancelled. */
  begin(finish: Callback<Answer>, request: TrackedRequest<Answer>): RequestHandle | undefined;
}

/**
 * The life cycle of one client request in the gateway. It counts as load from its arrival until it
 * ends, and it ends exactly once: finished, cancelled, or failed because the server is cut off.
 */
export class TrackedRequest<Answer> implements RequestHandle {
  /**
   * - `waiting`: not begun, because the server does not know the cluster's units yet.
   * - `running`: begun, and not answered.
   * - `ended`: no longer counted as load. A late answer is ignored.
   */
  #state: 'waiting' | 'running' | 'ended' = 'waiting';
  readonly #arrival: GatewayCall<Answer>;
  readonly #tracker: RequestTracker;
  #work: RequestHandle | undefined;
  /**
   * This request's share in the gateway's count of unanswered requests. It is 1, unless several
   * client messages were merged into the request. Then it is the number of those that have not
   * ended.
   */
  #openMessages: number;
  /**
   * If single transfers from several client messages were merged into this request, the number that
   * got their result before the rest. They must not be counted as answered again when the request
   * ends.
   */
  #answeredEarly = 0;

  constructor(arrival: GatewayCall<Answer>, tracker: RequestTracker) {
    this.#arrival = arrival;
    this.#tracker = tracker;
    this.#openMessages = arrival.messages;
    tracker.open.add(this.#failCutOff);
  }

  /** Begins the request's work. */
  run(): void {
    invariant(this.#state === 'waiting', 'a request begins twice, or after it has ended');
    this.#state = 'running';
    this.#work = this.#arrival.begin(this.finish, this);
  }

  /**
   * Frees the gateway's capacity for transfers that have ended before the rest of this request.
   * `events` are their indexes. It matters only if the request was merged from several client
   * messages, each of which counts towards the limit on unanswered requests.
   */
  releaseEarly(events: readonly number[], results: Uint32Array): void {
    const { messages } = this.#arrival;
    if (messages === 1) return;
    invariant(
      events.length < this.#openMessages,
      'the last transfer of a request is answered early',
    );
    const answered = events.filter((event) => hasResult(results, messages, event)).length;
    this.#answeredEarly += answered;
    this.#openMessages -= events.length;
    this.#tracker.ends.answered += answered;
    this.#tracker.release(events.length, 0);
  }

  /** Ends the request and answers the client, unless the request has ended already. */
  readonly finish: Callback<Answer> = (error, answer) => {
    if (this.#state === 'ended') return;
    const { messages, done } = this.#arrival;
    // Only transfers arrive in several messages, so the answer then holds their results.
    const count =
      messages > 1 ? countEnded(messages, error, answer as Uint32Array) - this.#answeredEarly : 1;
    const outcome = error === null ? 'answered' : (OUTCOMES[error.code] ?? 'refused');
    this.#end(outcome, Math.min(count, this.#openMessages));
    done(error, answer);
  };

  readonly cancel = (): void => this.#abort('cancelled');

  readonly #failCutOff = (error: EvenkeelError): void => {
    this.#abort('sentAway');
    this.#arrival.done(error, this.#arrival.none);
  };

  #abort(outcome: Outcome): void {
    if (this.#state === 'ended') return;
    this.#end(outcome, this.#openMessages);
    this.#work?.cancel();
  }

  #end(outcome: Outcome, count: number): void {
    if (this.#state === 'waiting') this.#tracker.held.delete(this);
    this.#state = 'ended';
    this.#tracker.ends[outcome] += count;
    this.#tracker.open.delete(this.#failCutOff);
    this.#tracker.release(this.#openMessages, this.#arrival.bytes);
  }
}
