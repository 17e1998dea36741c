import type { Readable } from 'node:stream';
import {
  type Metadata,
  type ServerDuplexStream,
  ServerInterceptingCall,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ConnectionLimiter } from './connection-limiter.ts';
import { HEADER_BYTES } from './frames.ts';
import { REQUEST_BYTES_MAX } from './limits.ts';

const SUBMIT_PATH = `/${Ledger.typeName}/${Ledger.method.submitTransfers.name}`;
const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Each call's raw HTTP/2 body, keyed by its headers object, the only thing that an interceptor
 * shares with the handler.
 */
const bodies = new WeakMap<Metadata, Readable>();

export interface InputEvents {
  readonly onMessage: (bytes: Buffer) => void;
  /**
   * Called when no more messages follow. `error` says why the next one can't be read, or is null at
   * a normal end.
   */
  readonly onEnd: (error: EvenkeelError | null) => void;
}

/**
 * Flow control for a stream's incoming messages. None is delivered while it is paused, nor
 * synchronously from `resume`.
 */
export interface StreamInput {
  pause(): void;
  resume(): void;
  isPaused(): boolean;
}

/**
 * Returns an interceptor that takes the body of each uncompressed SubmitTransfers call away from
 * grpc-js, which spends more on reading a message than the gateway does on booking it. Headers,
 * deadline, cancellation, responses and status stay with grpc-js.
 */
export function takeSubmitBodies(limiter: ConnectionLimiter): ServerInterceptor {
  return ({ path }, call) => {
    const { stream, headers } = limiter.arriving;
    const isCompressed = (headers['grpc-encoding'] ?? 'identity') !== 'identity';
    if (path !== SUBMIT_PATH || isCompressed) return call as ServerInterceptingCall;
    // Only grpc-js listens so far. It has paused the stream, and resumes it when the call has ended.
    stream.removeAllListeners('data');
    return new ServerInterceptingCall(call, {
      start: (begin) =>
        begin({
          onReceiveMetadata: (metadata, pass) => {
            bodies.set(metadata, stream);
            pass(metadata);
          },
        }),
    });
  };
}

/** Starts reading a call's messages. No event fires before this function has returned. */
export function readInput(
  call: ServerDuplexStream<Buffer, Buffer>,
  events: InputEvents,
): StreamInput {
  const body = bodies.get(call.metadata);
  if (body === undefined) {
    return call.on('data', events.onMessage).on('end', () => events.onEnd(null));
  }
  const reader = new BodyReader(body, events);
  call.on('cancelled', reader.close);
  reader.resume();
  return reader;
}

/**
 * Splits a call's raw body into gRPC messages. Only messages that span several chunks are copied.
 */
class BodyReader implements StreamInput {
  readonly #body: Readable;
  readonly #events: InputEvents;
  /**
   * The current chunk, undelivered from `#at` on. While undelivered bytes remain, the body is
   * paused.
   */
  #bytes = NO_BYTES;
  #at = 0;
  /**
   * The chunks of an incomplete message, which needs `#missingBytes` more before it is parsed
   * again.
   */
  #chunks: Buffer[] = [];
  #missingBytes = 0;
  #isPaused = true;
  #isClosed = false;

  constructor(body: Readable, events: InputEvents) {
    this.#body = body;
    this.#events = events;
    body.on('data', this.#receive).on('end', this.#deliver);
  }

  isPaused(): boolean {
    return this.#isPaused;
  }

  pause(): void {
    if (this.#isClosed) return;
    this.#isPaused = true;
    this.#body.pause();
  }

  resume(): void {
    this.#isPaused = false;
    process.nextTick(() => {
      this.#deliver();
      if (!this.#isPaused) this.#body.resume();
    });
  }

  /** Stops reading, and discards everything buffered or still to come. */
  readonly close = (): void => {
    this.#isClosed = true;
    this.#bytes = NO_BYTES;
    this.#chunks = [];
    this.#body.off('data', this.#receive).off('end', this.#deliver);
  };

  readonly #receive = (chunk: Buffer): void => {
    if (this.#chunks.length === 0) this.#bytes = chunk;
    else {
      this.#chunks.push(chunk);
      this.#missingBytes -= chunk.length;
      if (this.#missingBytes > 0) return;
      this.#bytes = Buffer.concat(this.#chunks);
      this.#chunks = [];
    }
    this.#at = 0;
    this.#deliver();
  };

  readonly #deliver = (): void => {
    while (!this.#isPaused && !this.#isClosed) {
      if (this.#at < this.#bytes.length) this.#deliverNext();
      else if (!this.#body.readableEnded) return;
      else
        this.#end(this.#chunks.length > 0 ? invalid('truncated by the end of the stream') : null);
    }
  };

  /**
   * Delivers the next message, or buffers it if it is incomplete. Like grpc-js, it ignores the
   * compression flag in a call without an encoding.
   */
  #deliverNext(): void {
    const bytes = this.#bytes;
    const start = this.#at + HEADER_BYTES;
    const length = start > bytes.length ? 0 : bytes.readUInt32BE(this.#at + 1);
    const end = start + length;
    if (length > REQUEST_BYTES_MAX) {
      const text = `Received message larger than max (${length} vs ${REQUEST_BYTES_MAX})`;
      this.#end(new EvenkeelError('message_too_large', text));
    } else if (end > bytes.length) {
      this.#chunks.push(bytes.subarray(this.#at));
      this.#missingBytes = end - bytes.length;
      this.#bytes = NO_BYTES;
    } else {
      this.#at = end;
      this.#events.onMessage(bytes.subarray(start, end));
    }
  }

  #end(error: EvenkeelError | null): void {
    this.close();
    this.#events.onEnd(error);
  }
}
