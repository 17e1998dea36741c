import { HEADER_BYTES } from './frames.ts';
import { PIECE_BYTES } from './limits.ts';

/**
 * This much of the limit is made free at once, for it costs much to weigh thousands of requests.
 */
const ROOM_SHARE = 1 / 16;

export interface UnfinishedLimits {
  readonly unfinishedBytes: number;
  readonly standstillLooks: number;
  readonly trickleLooks: number;
}

/** A request that has not come whole may be ended for these reasons. */
export type Excess = 'too_much' | 'standstill';

export interface Sender {
  /** Calls of one connection are weighed together. */
  readonly connection: object;
  /** The client sends any number of messages, each of which is handed on by itself. */
  readonly isStreaming: boolean;
  readonly stream: {
    /** The server has answered, and waits only for the client to end its side. */
    readonly writableEnded: boolean;
    /** The server itself reads no further for now. */
    isPaused(): boolean;
  };
  end(excess: Excess): void;
}

/**
 * Counts what grpc-js keeps of requests that have not come whole, and ends those that are too much
 * or stand still. Time is counted in looks, so that a server that stood still itself blames nobody
 * for it.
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

  /** Callers must call `done` once the request has come whole, or its call has ended. */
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
   * Ends the largest and oldest requests, first those of the connection that has held most for
   * longest.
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

/** The request that has not come whole; for a stream its next message. */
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

  /** Counts the looks since the first byte of the unfinished message. */
  age(look: number): number {
    return this.bytes === 0 ? 0 : look - this.#sinceLook;
  }

  weight(look: number): number {
    return this.bytes * (look - this.#sinceLook + 1);
  }

  /** Returns by how much `bytes` has grown. That is below 0 if a message was finished. */
  receive(chunk: Uint8Array, look: number): number {
    this.#movedLook = look;
    // grpc-js throws away what comes after the answer.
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

  /** Counts the looks since when the client has owed something and sent nothing. */
  quietLooks(look: number): number {
    const { isStreaming, stream } = this.sender;
    const [isAnswered, isPaused] = [stream.writableEnded, stream.isPaused()];
    const isOwing = this.bytes > 0 || !isStreaming || isAnswered;
    if (isPaused) this.#sinceLook = look;
    if (isPaused || !isOwing) this.#movedLook = look;
    return look - this.#movedLook;
  }

  /** Counts the bytes at the end of `chunk` that belong to a message which goes on after it. */
  #unfinishedOf(chunk: Uint8Array): number {
    let start = 0;
    let at = 0;
    while (at < chunk.length) {
      if (this.#headerBytes < HEADER_BYTES) {
        // The first byte is the flag, which falls out of 32 bits.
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
