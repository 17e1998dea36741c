import { createReadStream } from 'node:fs';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FileError } from './file-error.ts';

/** The header must lie within this many bytes. */
const HEAD_BYTES = 65_536;
const GZIP = Buffer.of(0x1f, 0x8b);
/** Files of .xlsx and .ods, and those of .xls, begin with these bytes. */
const WORKBOOKS = [Buffer.from('PK\u0003\u0004'), Buffer.of(0xd0, 0xcf, 0x11, 0xe0)];

export interface Bytes {
  /** The first bytes, by which the form of the file is found. */
  readonly head: Buffer;
  /** Yields all bytes, those of the head too. */
  readonly all: AsyncIterable<Buffer>;
}

/** Opens a file, plain or gzipped. It is read only once, so that it may be a pipe. */
export async function openBytes(path: string): Promise<Bytes> {
  const raw = await withHead(chunksOf(path, createReadStream(path)));
  const beginsWith = (mark: Buffer) => raw.head.subarray(0, mark.length).equals(mark);
  if (WORKBOOKS.some(beginsWith))
    throw new FileError(path, null, 'is a workbook or an archive: save it as CSV');
  if (!beginsWith(GZIP)) return raw;
  // An error of either stream comes out where the last one is read.
  return withHead(
    chunksOf(
      path,
      pipeline(Readable.from(raw.all), createGunzip(), () => {}),
    ),
  );
}

async function* chunksOf(path: string, stream: Readable): AsyncGenerator<Buffer, void, undefined> {
  try {
    yield* stream;
  } catch (error) {
    if (error instanceof FileError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code?.startsWith('Z_') ? `its gzip data is damaged or cut: ${message}` : message;
    throw new FileError(path, null, `cannot be read: ${why}`, { cause: error });
  }
}

async function withHead(chunks: AsyncGenerator<Buffer, void, undefined>): Promise<Bytes> {
  let head = Buffer.alloc(0);
  while (head.length < HEAD_BYTES) {
    const { done, value } = await chunks.next();
    if (done) break;
    head = Buffer.concat([head, value]);
  }
  async function* all() {
    try {
      yield head;
      yield* chunks;
    } finally {
      await chunks.return();
    }
  }
  return { head, all: all() };
}
