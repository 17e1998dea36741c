// The messages of a lane are framed as gRPC frames them, whichever carrier they take.
import { compressSync } from 'lz4-napi';
import { decompress } from '../../system/files/lz4.ts';
import { HELLO_BYTES_MAX } from './limits.ts';

/** A message follows one byte that tells of compression, and four of its length. */
export const PREFIX_BYTES = 5;
/**
 * After the welcome that byte may be 1, for an lz4 block behind its plain length. The protocol
 * version implies this, so no `grpc-encoding` header is sent.
 */
const COMPRESSED = 1;

/** A lane has ended with this status of gRPC. */
export interface LaneEnd {
  readonly code: number;
  readonly details: string;
  readonly isOtherDisk?: boolean | undefined;
}

/** Fills in the prefix of a message that has left room for it. */
export function fillPrefix(bytes: Uint8Array): Uint8Array {
  bytes[0] = 0;
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(1, bytes.length - PREFIX_BYTES);
  return bytes;
}

export function prefixed(message: Uint8Array): Uint8Array {
  return fillPrefix(Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]));
}

/** Compresses a message that has its prefix, unless that would not make it shorter. */
export function compressed(plain: Uint8Array): Uint8Array {
  const message = Buffer.from(plain.buffer, plain.byteOffset, plain.length).subarray(PREFIX_BYTES);
  const block = compressSync(message);
  if (block.length >= message.length) return plain;
  const bytes = prefixed(block);
  bytes[0] = COMPRESSED;
  return bytes;
}

/** Cuts a stream into messages. Only one that comes in several chunks is copied, and only once. */
export class MessageReader {
  /** A longer message ends the reading. The limit is raised once the sender is known. */
  bytesMax = HELLO_BYTES_MAX;
  /** The sender may compress. `bytesMax` then bounds a message in both its forms. */
  takesCompressed = false;
  readonly #prefix = Buffer.alloc(PREFIX_BYTES);
  #prefixBytes = 0;
  #parts = Buffer.alloc(0);
  #partsBytes = 0;

  /**
   * Gives null, or why the stream can't be read on. `take` must not keep a message, because the next
   * one is written over it.
   */
  push(chunk: Buffer, take: (message: Buffer) => void): string | null {
    for (let at = 0; at < chunk.length; ) {
      while (this.#prefixBytes < PREFIX_BYTES) {
        if (at === chunk.length) return null;
        this.#prefix[this.#prefixBytes++] = chunk[at++]!;
      }
      const isCompressed = this.takesCompressed && this.#prefix[0] === COMPRESSED;
      if (this.#prefix[0] !== 0 && !isCompressed) return 'a message is compressed';
      const length = this.#prefix.readUInt32BE(1);
      if (length > this.bytesMax) return `a message of ${length} bytes: at most ${this.bytesMax}`;
      const part = chunk.subarray(at, at + length - this.#partsBytes);
      at += part.length;
      const message = part.length === length ? part : this.#gather(part, length);
      if (message === null) return null;
      this.#prefixBytes = 0;
      this.#partsBytes = 0;
      const plain = isCompressed ? decompress(message, this.bytesMax) : message;
      if (plain === null) return `a message is not an lz4 block of at most ${this.bytesMax} bytes`;
      take(plain);
    }
    return null;
  }

  #gather(part: Buffer, length: number): Buffer | null {
    if (this.#parts.length < length) this.#parts = Buffer.allocUnsafeSlow(length);
    this.#partsBytes += part.copy(this.#parts, this.#partsBytes);
    return this.#partsBytes < length ? null : this.#parts.subarray(0, length);
  }
}
