/** The size of a gRPC message's prefix: a compression flag and a 32-bit length. */
export const HEADER_BYTES = 5;
/** The maximum size of a response message. A longer one is treated as garbage. */
const MESSAGE_BYTES_MAX = 16 << 20;

/** Splits a byte stream into length-prefixed gRPC messages. */
export class FrameReader {
  /** The chunks of an incomplete message. They are concatenated only once all have arrived. */
  #chunks: Buffer[] = [];
  #missingBytes = 0;

  push(chunk: Buffer, onMessage: (message: Buffer) => void): void {
    this.#chunks.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      if (bytes[at] !== 0) throw new Error('compressed message');
      const length = bytes.readUInt32BE(at + 1);
      if (length > MESSAGE_BYTES_MAX) throw new Error(`message of ${length} bytes`);
      const end = at + HEADER_BYTES + length;
      this.#missingBytes = end - bytes.length;
      if (this.#missingBytes > 0) break;
      onMessage(bytes.subarray(at + HEADER_BYTES, end));
      at = end;
    }
    this.#chunks = at === bytes.length ? [] : [bytes.subarray(at)];
  }
}

/** Returns the message with its 5-byte gRPC prefix. */
export function frame(message: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(HEADER_BYTES + message.length);
  framed.set(message, HEADER_BYTES);
  writeHeader(framed);
  return framed;
}

export function writeHeader(framed: Buffer): void {
  framed[0] = 0;
  framed.writeUInt32BE(framed.length - HEADER_BYTES, 1);
}
