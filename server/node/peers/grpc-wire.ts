// Message framing of peer streams. Both transports use gRPC's length prefix.
import { compressSync } from 'lz4-napi';
import { decompress } from '../../system/files/lz4.ts';
import { HELLO_BYTES_MAX } from './limits.ts';

/** Size of the prefix of each message: a 1-byte compression flag and a 4-byte length. */
export const PREFIX_BYTES = 5;
/**
 * Value of the prefix's flag byte for a compressed message: the uncompressed length, then an LZ4
 * block. It is allowed only after the handshake. The protocol version implies it, so no
 * `grpc-encoding` header is sent.
 */
const COMPRESSED = 1;

/** The gRPC status with which a peer stream ended. */
export interface StreamEnd {
  readonly code: number;
  readonly details: string;
  /**
   * True if the receiver refused the sender for having lost data that it had acknowledged. The
   * sender must exit.
   */
  readonly isOtherDisk?: boolean | undefined;
}

/**
 * Writes the length prefix into the first PREFIX_BYTES of `bytes`, which must be reserved for it.
 * Returns `bytes`.
 */
export function fillPrefix(bytes: Uint8Array): Uint8Array {
  bytes[0] = 0;
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(1, bytes.length - PREFIX_BYTES);
  return bytes;
}

export function prefixed(message: Uint8Array): Uint8Array {
  return fillPrefix(Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]));
}

/**
 * Compresses a length-prefixed message with LZ4. Returns it unchanged if that wouldn't make it
 * shorter.
 */
export function compressed(raw: Uint8Array): Uint8Array {
  const message = Buffer.from(raw.buffer, raw.byteOffset, raw.length).subarray(PREFIX_BYTES);
  const block = compressSync(message);
  if (block.length >= message.length) return raw;
  const bytes = prefixed(block);
  bytes[0] = COMPRESSED;
  return bytes;
}

/**
 * Splits a byte stream into length-prefixed messages. Only a message that spans several chunks is
 * copied, and only once.
 */
export class MessageReader {
  /**
   * Maximum size of a message. A longer one is an error. It is raised once the sender has passed
   * the handshake.
   */
  bytesMax = HELLO_BYTES_MAX;
  /**
   * Whether compressed messages are accepted. `bytesMax` then limits both the compressed and the
   * uncompressed size.
   */
  acceptsCompressed = false;
  readonly #prefix = Buffer.alloc(PREFIX_BYTES);
  #prefixBytes = 0;
  #partial = Buffer.alloc(0);
  #partialBytes = 0;

  /**
   * Consumes a chunk, and calls `take` for each message that it completes. Returns null, or the
   * reason why the stream is invalid. `take` must not retain the message, because its buffer is
   * reused.
   */
  push(chunk: Buffer, take: (message: Buffer) => void): string | null {
    for (let at = 0; at < chunk.length;) {
      while (this.#prefixBytes < PREFIX_BYTES) {
        if (at === chunk.length) return null;
        this.#prefix[this.#prefixBytes++] = chunk[at++]!;
      }
      const isCompressed = this.acceptsCompressed && this.#prefix[0] === COMPRESSED;
      if (this.#prefix[0] !== 0 && !isCompressed) return 'a message is compressed';
      const length = this.#prefix.readUInt32BE(1);
      if (length > this.bytesMax) return `a message of ${length} bytes: at most ${this.bytesMax}`;
      const part = chunk.subarray(at, at + length - this.#partialBytes);
      at += part.length;
      const message = part.length === length ? part : this.#gather(part, length);
      if (message === null) return null;
      this.#prefixBytes = 0;
      this.#partialBytes = 0;
      const raw = isCompressed ? decompress(message, this.bytesMax) : message;
      if (raw === null) return `a message is not an lz4 block of at most ${this.bytesMax} bytes`;
      take(raw);
    }
    return null;
  }

  #gather(part: Buffer, length: number): Buffer | null {
    if (this.#partial.length < length) this.#partial = Buffer.allocUnsafeSlow(length);
    this.#partialBytes += part.copy(this.#partial, this.#partialBytes);
    return this.#partialBytes < length ? null : this.#partial.subarray(0, length);
  }
}
