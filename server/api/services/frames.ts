/** A gRPC message begins with a flag, and its length in four bytes. */
export const HEADER_BYTES = 5;

/**
 * Makes several gRPC messages pass for one, since an HTTP/2 write costs more than all the rest of
 * answering a transfer. Of a message grpc-js uses only `byteLength` and `copy`, and writes a header
 * before it. This `copy` writes all messages with their headers, the first over that of grpc-js.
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
