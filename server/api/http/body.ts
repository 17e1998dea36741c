import type { IncomingMessage } from 'node:http';
import { EvenkeelError } from '../../core/error.ts';
import { CHUNK_OVERHEAD } from '../services/limits.ts';
import {
  BODY_BYTES_MAX,
  BODY_MS_MAX,
  DISCARDED_BYTES_MAX,
  HELD_BYTES_MAX,
  SMALL_BODY_BYTES,
} from './limits.ts';

/** Reads HTTP request bodies, and bounds their memory in total and per caller. */
export class BodyBuffers {
  readonly #byCaller = new Map<string, number>();
  readonly #lastUses = new Map<string, Promise<unknown>>();
  #heldBytes = 0;

  /**
   * Reads a body and passes it to `use`. Its memory counts against the caller until `use` settles.
   * A large body is refused with `overloaded` once the caller holds more than remains free.
   */
  async read<T>(
    caller: string,
    request: IncomingMessage,
    use: (body: Buffer) => Promise<T>,
    bytesMax: number = BODY_BYTES_MAX,
    onBytes: (soFar: number) => void = () => {},
  ): Promise<T> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    let held = 0;
    try {
      await eachChunk(request, (chunk) => {
        chunks.push(chunk);
        bytes += chunk.length;
        onBytes(bytes);
        held += chunk.length + CHUNK_OVERHEAD;
        const own = this.#hold(caller, chunk.length + CHUNK_OVERHEAD);
        if (bytes > bytesMax) return tooLarge(bytesMax);
        return held > SMALL_BODY_BYTES && own > HELD_BYTES_MAX - this.#heldBytes ? tooMany() : null;
      });
      const useAll = (): Promise<T> => use(Buffer.concat(chunks.splice(0)));
      return await (bytes > SMALL_BODY_BYTES ? this.#serially(caller, useAll) : useAll());
    } finally {
      this.#hold(caller, -held);
    }
  }

  /**
   * Runs `use` after the caller's earlier large bodies are done. Callers whose large requests keep
   * being refused are throttled, and they could evade that if several bodies were checked before
   * the first refusal is counted.
   */
  #serially<T>(caller: string, use: () => Promise<T>): Promise<T> {
    const used = (this.#lastUses.get(caller) ?? Promise.resolve()).then(use, use);
    this.#lastUses.set(caller, used);
    return used.finally(() => {
      if (this.#lastUses.get(caller) === used) this.#lastUses.delete(caller);
    });
  }

  /**
   * Adds `bytes`, which may be negative, to the memory that the caller holds. Returns the caller's
   * new total.
   */
  #hold(caller: string, bytes: number): number {
    const own = (this.#byCaller.get(caller) ?? 0) + bytes;
    if (own === 0) this.#byCaller.delete(caller);
    else this.#byCaller.set(caller, own);
    this.#heldBytes += bytes;
    return own;
  }
}

const discarded = new WeakMap<IncomingMessage, Promise<number>>();

/**
 * Drains the rest of a refused request, up to DISCARDED_BYTES_MAX, and returns the bytes read.
 * Repeated calls share one result.
 */
export function discardBody(request: IncomingMessage): Promise<number> {
  if (!discarded.has(request)) discarded.set(request, countRest(request));
  return discarded.get(request)!;
}

async function countRest(request: IncomingMessage): Promise<number> {
  let bytes = 0;
  await eachChunk(request, ({ length }) => {
    bytes += length;
    return bytes > DISCARDED_BYTES_MAX ? tooLarge(DISCARDED_BYTES_MAX) : null;
  }).catch(() => {});
  // Otherwise the rest would be read without a limit while the refusal is delayed.
  if (!request.complete) request.pause();
  return bytes;
}

/**
 * Passes each chunk of the body to `take`. Rejects if `take` returns an error, or the body is
 * incomplete after BODY_MS_MAX.
 */
function eachChunk(request: IncomingMessage, take: (chunk: Buffer) => Error | null): Promise<void> {
  if (request.readableEnded) return Promise.resolve();
  if (request.destroyed) return Promise.reject(incomplete());
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const breakOff = () => reject(incomplete());
  const onData = (chunk: Buffer) => {
    const refusal = take(chunk);
    if (refusal !== null) reject(refusal);
  };
  const timer = setTimeout(breakOff, BODY_MS_MAX);
  request.on('data', onData).once('end', resolve).once('close', breakOff);
  return promise.finally(() => {
    clearTimeout(timer);
    request.off('data', onData).off('end', resolve).off('close', breakOff);
  });
}

export function refused(code: string, message: string): EvenkeelError {
  return new EvenkeelError(code, message, { nothingDone: true });
}

export function tooLarge(bytesMax: number): EvenkeelError {
  return refused(
    'message_too_large',
    `the body: more than ${bytesMax >> 20} MiB; split the request`,
  );
}

function tooMany(): EvenkeelError {
  const text = 'overloaded: this server holds too many large requests; send this request again';
  return refused('overloaded', text);
}

function incomplete(): EvenkeelError {
  const text = `the body: not complete within ${BODY_MS_MAX / 1_000} s; send the request again`;
  return refused('request_incomplete', text);
}
