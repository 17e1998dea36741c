import { createReadStream } from 'node:fs';
import { pipeline, type TransformOptions } from 'node:stream';
import { createGunzip, type ZlibOptions } from 'node:zlib';
import { FileError } from './file-error.ts';

/** Number of bytes at the start of a CSV file within which its header must be found. */
export const HEAD_BYTES = 65_536;
const LINE_FEED = 0x0a;
const GZIP = Buffer.of(0x1f, 0x8b);
/** Magic bytes of spreadsheet files: ZIP (.xlsx and .ods), and .xls. */
const WORKBOOKS = [Buffer.from('PK\u0003\u0004'), Buffer.of(0xd0, 0xcf, 0x11, 0xe0)];

type Chunks = AsyncGenerator<Buffer, void, undefined>;

export interface FileBytes {
  /** The file's first bytes, from which its encoding, delimiter and header are detected. */
  readonly head: Buffer;
  /** All bytes of the file, including `head`. */
  readonly all: AsyncIterable<Buffer>;
}

/**
 * Opens a file for streaming, and decompresses it if it is gzipped. The file is read only once, so
 * it may be a pipe.
 */
export async function openBytes(path: string): Promise<FileBytes> {
  const raw = await withHead(chunksOf(path));
  const beginsWith = (magic: Buffer) => raw.head.subarray(0, magic.length).equals(magic);
  if (WORKBOOKS.some(beginsWith))
    throw new FileError(path, null, 'is a workbook or an archive: save it as CSV');
  return beginsWith(GZIP) ? withHead(unzipped(path, raw.all)) : raw;
}

async function* chunksOf(path: string): Chunks {
  try {
    yield* createReadStream(path);
  } catch (cause) {
    throw new FileError(path, null, `cannot be read: ${(cause as Error).message}`, { cause });
  }
}

async function* unzipped(path: string, chunks: AsyncIterable<Buffer>): Chunks {
  // zlib drops the output of a truncated chunk if it knows that chunk to be the last, so none is
  // queued.
  const options: TransformOptions = { writableHighWaterMark: 1 };
  const gunzip = createGunzip(options as ZlibOptions);
  let line = 1;
  const count = (chunk: Buffer) => {
    for (let at = chunk.indexOf(LINE_FEED); at >= 0; at = chunk.indexOf(LINE_FEED, at + 1)) line++;
    return chunk;
  };
  try {
    // An error of either stream is thrown where the last stream is read.
    for await (const chunk of pipeline(chunks, gunzip, () => {})) yield count(chunk);
  } catch (cause) {
    if (cause instanceof FileError) throw cause;
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code !== 'Z_BUF_ERROR')
      throw new FileError(path, null, `its gzip data is corrupt: ${message}`, { cause });
    for (let rest = gunzip.read(); rest !== null; rest = gunzip.read()) count(rest);
    throw new FileError(path, line, 'its gzip data is cut short inside this line', { cause });
  }
}

async function withHead(chunks: Chunks): Promise<FileBytes> {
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
