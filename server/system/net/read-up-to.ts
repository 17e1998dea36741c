import type { Readable } from 'node:stream';

/** Reads a whole body. Returns null, and aborts the download, if it exceeds `bytesMax`. */
export async function readUpTo(body: Readable, bytesMax: number): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > bytesMax) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
