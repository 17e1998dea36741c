/** Size of a gRPC message's prefix: a 1-byte compression flag and a 4-byte length. */
export const HEADER_BYTES = 5;

/**
 * Joins several gRPC messages into one write, because an HTTP/2 write costs more than all the rest
 * of answering a transfer.
 *
 * The result is a fake Buffer. grpc-js uses only `byteLength` and `copy` of a message, after
 * writing a prefix for it. This `copy` writes every message with its own prefix, overwriting the
 * one from grpc-js.
 */
export function joinMessages(messages: readonly Buffer[]): Buffer {
  const first = messages[0]!;
  if (messages.length === 1) return first;
  let byteLength = -HEADER_BYTES;
  for (const message of messages) byteLength += HEADER_BYTES + message.byteLength;
  const joined = {
    byteLength,
    length: byteLength,
    copy(target: Buffer, start: number): number {
      let at = start - HEADER_BYTES;
      for (const message of messages) {
        target[at] = 0;
        target.writeUInt32BE(message.byteLength, at + 1);
        at += HEADER_BYTES + message.copy(target, at + HEADER_BYTES);
      }
      return byteLength;
    },
  };
  return joined as unknown as Buffer;
}
