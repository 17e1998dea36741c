import { HEADER_BYTES } from './frames.ts';
import { CHUNK_OVERHEAD } from './limits.ts';

/**
 * Fraction of the memory limit that one eviction pass frees, because ranking thousands of requests
 * is expensive.
 */
const EVICT_RATIO = 1 / 16;

export interface PartialLimits {
  readonly partialBytes: number;
  readonly stallSweeps: number;
  readonly trickleSweeps: number;
}

/**
 * Why a partly received request is ended: such requests take too much memory, or it has stalled.
 */
export type EndReason = 'too_much' | 'standstill';

export interface RequestSender {
  /** Identifies the connection. Its requests are ranked together for eviction. */
  readonly connection: object;
  /** Whether the client sends a stream of messages, each of which is delivered separately. */
  readonly isStreaming: boolean;
  readonly stream: {
    /** Whether the server has responded, and only waits for the client to close its side. */
    readonly writableEnded: boolean;
    /** Whether the server itself has paused reading. */
    isPaused(): boolean;
  };
  end(reason: EndReason): void;
}

/**
 * Tracks the memory that grpc-js holds for partly received requests, and ends those that stall or
 * exceed the limit. Time is counted in sweeps, so that a pause of the server itself is not blamed
 * on clients.
 */
export class PartialRequests {
  readonly #limits: PartialLimits;
  readonly #requests = new Set<PartialRequest>();
  #sweeps = 0;
  #bytes = 0;

  constructor(limits: PartialLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Starts tracking a request. Call `done` once it has arrived completely, or its call has ended.
   */
  begin(sender: RequestSender): PartialRequest {
    const request = new PartialRequest(sender, this.#sweeps);
    this.#requests.add(request);
    return request;
  }

  receive(request: PartialRequest, chunk: Uint8Array): void {
    if (!this.#requests.has(request)) return;
    this.#bytes += request.receive(chunk, this.#sweeps);
    if (this.#bytes > this.#limits.partialBytes) this.#evict();
  }

  done(request: PartialRequest): void {
    if (this.#requests.delete(request)) this.#bytes -= request.bytes;
  }

  sweep(): void {
    this.#sweeps += 1;
    const { stallSweeps, trickleSweeps } = this.#limits;
    for (const request of this.#requests) {
      if (
        request.idleSweeps(this.#sweeps) >= stallSweeps ||
        request.age(this.#sweeps) >= trickleSweeps
      ) {
        this.#end(request, 'standstill');
      }
    }
  }

  #end(request: PartialRequest, reason: EndReason): void {
    this.done(request);
    request.sender.end(reason);
  }

  /**
   * Frees memory by ending requests, ranked by bytes times age: first by their connection's total,
   * then individually.
   */
  #evict(): void {
    const weights = new Map<object, number>();
    const holding: { request: PartialRequest; connection: object; weight: number }[] = [];
    for (const request of this.#requests) {
      if (request.bytes === 0) continue;
      const { connection } = request.sender;
      const weight = request.weight(this.#sweeps);
      weights.set(connection, (weights.get(connection) ?? 0) + weight);
      holding.push({ request, connection, weight });
    }
    holding.sort(
      (a, b) => weights.get(b.connection)! - weights.get(a.connection)! || b.weight - a.weight,
    );
    const goal = this.#limits.partialBytes * (1 - EVICT_RATIO);
    for (const { request } of holding) {
      if (this.#bytes <= goal) return;
      this.#end(request, 'too_much');
    }
  }
}

/** A request that has not arrived completely or, for a stream, its next message. */
export class PartialRequest {
  readonly sender: RequestSender;
  bytes = 0;
  #headerBytes = 0;
  #bodyBytes = 0;
  #startSweep: number;
  #activeSweep: number;

  constructor(sender: RequestSender, sweep: number) {
    this.sender = sender;
    this.#startSweep = sweep;
    this.#activeSweep = sweep;
  }

  /**
   * Returns the number of sweeps since the incomplete message's first byte, or 0 if nothing is
   * buffered.
   */
  age(sweep: number): number {
    return this.bytes === 0 ? 0 : sweep - this.#startSweep;
  }

  weight(sweep: number): number {
    return this.bytes * (sweep - this.#startSweep + 1);
  }

  /**
   * Accounts for a received chunk. Returns the change in `bytes`, which may be negative if it
   * completed a message.
   */
  receive(chunk: Uint8Array, sweep: number): number {
    this.#activeSweep = sweep;
    // grpc-js discards whatever arrives after the response.
    if (this.sender.stream.writableEnded) return 0;
    const before = this.bytes;
    const rest = this.sender.isStreaming ? this.#unfinishedOf(chunk) : chunk.length;
    if (rest < chunk.length || before === 0) {
      this.#startSweep = sweep;
      this.bytes = 0;
    }
    if (rest > 0) this.bytes += rest + CHUNK_OVERHEAD;
    return this.bytes - before;
  }

  /**
   * Returns the number of sweeps for which the client has owed data and sent none. Time in which
   * the server paused reading doesn't count.
   */
  idleSweeps(sweep: number): number {
    const { isStreaming, stream } = this.sender;
    const [isAnswered, isPaused] = [stream.writableEnded, stream.isPaused()];
    const isOwing = this.bytes > 0 || !isStreaming || isAnswered;
    if (isPaused) this.#startSweep = sweep;
    if (isPaused || !isOwing) this.#activeSweep = sweep;
    return sweep - this.#activeSweep;
  }

  /** Returns how many bytes at the end of `chunk` belong to a message that is still incomplete. */
  #unfinishedOf(chunk: Uint8Array): number {
    let start = 0;
    let at = 0;
    while (at < chunk.length) {
      if (this.#headerBytes < HEADER_BYTES) {
        // The first byte is the compression flag, which is shifted out of the 32 bits.
        this.#bodyBytes = ((this.#bodyBytes << 8) | chunk[at]!) >>> 0;
        this.#headerBytes += 1;
        at += 1;
      } else {
        const taken = Math.min(chunk.length - at, this.#bodyBytes);
        this.#bodyBytes -= taken;
        at += taken;
      }
      if (this.#headerBytes === HEADER_BYTES && this.#bodyBytes === 0) {
        this.#headerBytes = 0;
        start = at;
      }
    }
    return chunk.length - start;
  }
}
