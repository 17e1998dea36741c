import { HEADER_BYTES } from './frames.ts';
import { PIECE_BYTES } from './limits.ts';

/**
 * Fraction of the memory limit that one eviction pass frees, because ranking thousands of requests
 * is expensive.
 */
const ROOM_SHARE = 1 / 16;

export interface UnfinishedLimits {
  readonly unfinishedBytes: number;
  readonly standstillLooks: number;
  readonly trickleLooks: number;
}

/**
 * Why a partly received request is ended: such requests take too much memory, or it has stalled.
 */
export type Excess = 'too_much' | 'standstill';

export interface Sender {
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
  end(excess: Excess): void;
}

/**
 * Tracks the memory that grpc-js holds for partly received requests, and ends those that stall or
 * exceed the limit. Time is counted in sweeps, so that a pause of the server itself is not blamed
 * on clients.
 */
export class Unfinished {
  readonly #limits: UnfinishedLimits;
  readonly #requests = new Set<PartialRequest>();
  #looks = 0;
  #bytes = 0;

  constructor(limits: UnfinishedLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Starts tracking a request. Call `done` once it has arrived completely, or its call has ended.
   */
  begin(sender: Sender): PartialRequest {
    const request = new PartialRequest(sender, this.#looks);
    this.#requests.add(request);
    return request;
  }

  receive(request: PartialRequest, chunk: Uint8Array): void {
    if (!this.#requests.has(request)) return;
    this.#bytes += request.receive(chunk, this.#looks);
    if (this.#bytes > this.#limits.unfinishedBytes) this.#makeRoom();
  }

  done(request: PartialRequest): void {
    if (this.#requests.delete(request)) this.#bytes -= request.bytes;
  }

  look(): void {
    this.#looks += 1;
    const { standstillLooks, trickleLooks } = this.#limits;
    for (const request of this.#requests) {
      if (
        request.quietLooks(this.#looks) >= standstillLooks ||
        request.age(this.#looks) >= trickleLooks
      ) {
        this.#end(request, 'standstill');
      }
    }
  }

  #end(request: PartialRequest, excess: Excess): void {
    this.done(request);
    request.sender.end(excess);
  }

  /**
   * Frees memory by ending requests, ranked by bytes times age: first by their connection's total,
   * then individually.
   */
  #makeRoom(): void {
    const weights = new Map<object, number>();
    const holding: { request: PartialRequest; connection: object; weight: number }[] = [];
    for (const request of this.#requests) {
      if (request.bytes === 0) continue;
      const { connection } = request.sender;
      const weight = request.weight(this.#looks);
      weights.set(connection, (weights.get(connection) ?? 0) + weight);
      holding.push({ request, connection, weight });
    }
    holding.sort(
      (a, b) => weights.get(b.connection)! - weights.get(a.connection)! || b.weight - a.weight,
    );
    const goal = this.#limits.unfinishedBytes * (1 - ROOM_SHARE);
    for (const { request } of holding) {
      if (this.#bytes <= goal) return;
      this.#end(request, 'too_much');
    }
  }
}

/** A request that has not arrived completely or, for a stream, its next message. */
export class PartialRequest {
  readonly sender: Sender;
  bytes = 0;
  #headerBytes = 0;
  #bodyBytes = 0;
  #sinceLook: number;
  #movedLook: number;

  constructor(sender: Sender, look: number) {
    this.sender = sender;
    this.#sinceLook = look;
    this.#movedLook = look;
  }

  /**
   * Returns the number of sweeps since the incomplete message's first byte, or 0 if nothing is
   * buffered.
   */
  age(look: number): number {
    return this.bytes === 0 ? 0 : look - this.#sinceLook;
  }

  weight(look: number): number {
    return this.bytes * (look - this.#sinceLook + 1);
  }

  /**
   * Accounts for a received chunk. Returns the change in `bytes`, which may be negative if it
   * completed a message.
   */
  receive(chunk: Uint8Array, look: number): number {
    this.#movedLook = look;
    // grpc-js discards whatever arrives after the response.
    if (this.sender.stream.writableEnded) return 0;
    const before = this.bytes;
    const rest = this.sender.isStreaming ? this.#unfinishedOf(chunk) : chunk.length;
    if (rest < chunk.length || before === 0) {
      this.#sinceLook = look;
      this.bytes = 0;
    }
    if (rest > 0) this.bytes += rest + PIECE_BYTES;
    return this.bytes - before;
  }

  /**
   * Returns the number of sweeps for which the client has owed data and sent none. Time in which
   * the server paused reading doesn't count.
   */
  quietLooks(look: number): number {
    const { isStreaming, stream } = this.sender;
    const [isAnswered, isPaused] = [stream.writableEnded, stream.isPaused()];
    const isOwing = this.bytes > 0 || !isStreaming || isAnswered;
    if (isPaused) this.#sinceLook = look;
    if (isPaused || !isOwing) this.#movedLook = look;
    return look - this.#movedLook;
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
