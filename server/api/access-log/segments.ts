// A hash chain is stored in a folder of segments: files named by the number of their first line.
import { open, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import { lineHash, NEWLINE } from './format.ts';
import { PAGE_BYTES_MAX } from './limits.ts';

/**
 * Margin when skipping files by modification time, because file times are coarse and clocks can be
 * set back.
 */
const FILE_TIME_SLACK_MS = 3_600_000;
/**
 * Bytes at the start of a segment that are hashed for its archive name. They include the first
 * line's time and usually a hash.
 */
const NAMING_BYTES = 4_096;

export interface LinesPage {
  readonly lines: Uint8Array;
  /** Token for the next page, or '' on the last page. */
  readonly nextPageToken: string;
}

export function segmentPath(folder: string, segment: number): string {
  return join(folder, `${String(segment).padStart(15, '0')}.jsonl`);
}

/** Returns the first line number of each segment in the folder, oldest first. */
export async function listSegments(folder: string): Promise<number[]> {
  const names = (await unlessMissing(readdir(folder))) ?? [];
  return names
    .filter((name) => /^\d{15}\.jsonl$/.test(name))
    .map((name) => Number.parseInt(name, 10))
    .sort((a, b) => a - b);
}

/**
 * A segment of the access log that is complete and can be archived. Mirrors `AccessLogFile` in
 * access_log.proto.
 */
export interface FinishedFile {
  readonly name: string;
  readonly pageToken: string;
  readonly sizeBytes: bigint;
}

/**
 * Lists all segments except the newest. Each name includes a digest of the file's start, because a
 * deleted log restarts at line 1, and its files must not be mistaken for those archived earlier.
 */
export async function finishedFiles(folder: string): Promise<FinishedFile[]> {
  return Array.fromAsync((await listSegments(folder)).slice(0, -1), async (segment) => {
    const path = segmentPath(folder, segment);
    const digest = lineHash(await readAt(path, 0, NAMING_BYTES)).slice(0, 16);
    const name = basename(path).replace('.', `-${digest}.`);
    return { name, pageToken: `${segment}:0`, sizeBytes: BigInt((await stat(path)).size) };
  });
}

/**
 * Reads one page of whole lines from a chain's folder, without modifying it. Skips segments last
 * written well before `fromMs`.
 */
export async function readPage(folder: string, pageToken: string, fromMs = 0): Promise<LinesPage> {
  const start = parseToken(pageToken);
  const segments = (await listSegments(folder)).filter((segment) => segment >= start.segment);
  if (pageToken !== '' && segments[0] !== start.segment) {
    // Continuing with the next segment would show the reader a gap that the log never had.
    const text =
      'access_log_failed: old lines were removed while they were being read; start reading again';
    throw new EvenkeelError('access_log_failed', text);
  }
  for (const [i, segment] of segments.entries()) {
    const path = segmentPath(folder, segment);
    const stats = await unlessMissing(stat(path));
    if (stats === null || stats.mtimeMs + FILE_TIME_SLACK_MS < fromMs) continue;
    const offset = segment === start.segment ? start.offset : 0;
    const leftBytes = stats.size - offset;
    if (leftBytes <= 0) continue;
    const bytes = await readAt(path, offset, Math.min(leftBytes, PAGE_BYTES_MAX));
    const whole = wholeLines(bytes);
    if (leftBytes > PAGE_BYTES_MAX) {
      // A page without a newline is corrupt. The reader must see it and be able to continue.
      const lines = whole.length > 0 ? whole : bytes;
      return { lines, nextPageToken: `${segment}:${offset + lines.length}` };
    }
    const next = segments[i + 1];
    // Only the newest segment may end within a line, which was then never durable.
    if (next === undefined) return { lines: whole, nextPageToken: '' };
    return { lines: bytes, nextPageToken: `${next}:0` };
  }
  return { lines: new Uint8Array(), nextPageToken: '' };
}

export function wholeLines(bytes: Buffer): Buffer {
  return bytes.subarray(0, bytes.lastIndexOf(NEWLINE) + 1);
}

/** Resolves to null if `work` fails because a file or folder doesn't exist. */
export function unlessMissing<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
}

function parseToken(token: string): { segment: number; offset: number } {
  const parts = /^(\d{1,15}):(\d{1,15})$/.exec(token === '' ? '0:0' : token);
  if (parts !== null) return { segment: Number(parts[1]), offset: Number(parts[2]) };
  const text = 'page_token: must be empty, or the next_page_token of the page before';
  throw new EvenkeelError('invalid_request', text);
}

async function readAt(path: string, offset: number, length: number): Promise<Buffer> {
  const file = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}
