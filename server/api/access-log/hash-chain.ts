import { appendFile, mkdir, readFile, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { DAY_MS } from '../../../proto/time.ts';
import type { LogLine } from '../../core/log-line.ts';
import { syncPathInBackground } from '../../system/files/sync-path.ts';
import {
  type ChainEntry,
  type ChainHead,
  EMPTY_HEAD,
  encodeLines,
  lineHash,
  linkSchema,
  parseLine,
  splitLines,
} from './format.ts';
import type { ChainRetention } from './limits.ts';
import {
  type FinishedFile,
  finishedFiles,
  listSegments,
  segmentPath,
  unlessMissing,
  wholeLines,
} from './segments.ts';

/** The file position after the last durable line, and that line's number and hash. */
interface ChainEnd {
  readonly head: ChainHead;
  readonly path: string;
  readonly offset: number;
  /** When the file was last written, in ms since 1970. Undefined for a new file. */
  readonly writtenMs?: number;
}

/**
 * An append-only hash chain in segment files: each line contains the hash of the previous one.
 * Calls must not overlap.
 */
export class HashChain {
  readonly #folder: string;
  readonly #retention: ChainRetention;
  readonly #log: LogLine;
  #end: ChainEnd | null = null;
  /** The position after which a failed write may have left partial bytes, or null. */
  #tornAt: ChainEnd | null = null;

  constructor(folder: string, retention: ChainRetention, log: LogLine) {
    this.#folder = folder;
    this.#retention = retention;
    this.#log = log;
  }

  /**
   * Returns the newest durable line. A crash must never roll it back, or an honest server would
   * look like a forger.
   */
  async head(): Promise<ChainHead> {
    this.#end ??= await this.#recover();
    return this.#end.head;
  }

  /** Appends the entries, and resolves once they are durable. It may be retried after a failure. */
  async append(entries: readonly ChainEntry[]): Promise<void> {
    this.#end ??= await this.#recover();
    await this.#truncateTorn();
    const at = (await this.#canAppend(this.#end))
      ? this.#end
      : await this.#newSegment(this.#end.head);
    const { bytes, head } = encodeLines(at.head, entries);
    try {
      await appendFile(at.path, bytes, { mode: 0o640, flush: true });
      if (at.offset === 0) await this.#syncFolders();
    } catch (error) {
      this.#tornAt = at;
      // If the truncation fails too, the next write retries it first.
      await this.#truncateTorn().catch(() => {});
      throw error;
    }
    this.#end = { head, path: at.path, offset: at.offset + bytes.length, writtenMs: Date.now() };
  }

  async bytes(): Promise<number> {
    let bytes = 0;
    for (const segment of await listSegments(this.#folder))
      bytes += await sizeOf(segmentPath(this.#folder, segment));
    return bytes;
  }

  /**
   * Deletes the files up to and including the one named `storedThrough`, as far as retention
   * allows. Returns the remaining finished files.
   */
  async trim(storedThrough: string): Promise<FinishedFile[]> {
    // Recover first: that may remove an empty last file, and make the previous one the active
    // segment.
    await this.head();
    await this.#truncateTorn();
    const files = await finishedFiles(this.#folder);
    const stored = files.findIndex(({ name }) => name === storedThrough) + 1;
    const gone = (await this.#deletable()).slice(0, stored);
    for (const path of gone) await rm(path, { force: true });
    return files.slice(gone.length);
  }

  async #recover(): Promise<ChainEnd> {
    for (const segment of (await listSegments(this.#folder)).reverse()) {
      const path = segmentPath(this.#folder, segment);
      const bytes = await readFile(path);
      const whole = wholeLines(bytes);
      const tornBytes = bytes.length - whole.length;
      if (tornBytes > 0)
        this.#log('warn', 'the access log discards a partly written line', { path, tornBytes });
      if (tornBytes > 0 || whole.length === 0) await truncateTo(path, whole.length);
      if (whole.length === 0) continue;
      // A process that was killed may have written lines that are not durable yet.
      await syncPathInBackground(path);
      await this.#syncFolders();
      const { mtimeMs: writtenMs } = await stat(path);
      return { head: headOf(segment, whole), path, offset: whole.length, writtenMs };
    }
    return { head: EMPTY_HEAD, path: segmentPath(this.#folder, 1), offset: 0 };
  }

  async #truncateTorn(): Promise<void> {
    if (this.#tornAt !== null) await truncateTo(this.#tornAt.path, this.#tornAt.offset);
    this.#tornAt = null;
  }

  /**
   * Whether the next lines can go into the current segment file. False if it is empty, full or of an
   * earlier day, or if something else has changed its size. A changed file is left alone, and the next file
   * continues from the last hash in memory, so that a verifier detects the change.
   */
  async #canAppend({ path, offset, writtenMs = 0 }: ChainEnd): Promise<boolean> {
    if (offset === 0 || offset >= this.#retention.segmentBytes) return false;
    // Backups copy only finished files, and a quiet server would take months to fill one.
    const isBackedUp = this.#retention.fullBytes !== undefined;
    if (isBackedUp && Math.floor(writtenMs / DAY_MS) < Math.floor(Date.now() / DAY_MS))
      return false;
    return (await sizeOf(path)) === offset;
  }

  async #newSegment(head: ChainHead): Promise<ChainEnd> {
    await mkdir(this.#folder, { recursive: true });
    await this.#applyRetention();
    const path = segmentPath(this.#folder, head.line + 1);
    return { head, path, offset: await sizeOf(path) };
  }

  async #applyRetention(): Promise<void> {
    const { fullBytes } = this.#retention;
    const old = await this.#deletable();
    if (fullBytes === undefined) for (const path of old) await rm(path, { force: true });
    else if ((await this.bytes()) >= fullBytes)
      throw new Error(
        `it is full: run 'evenkeel backup --access-log', or move its files up to ${old.at(-1)} to an archive`,
      );
  }

  /**
   * Returns the files that retention allows deleting, oldest first: those followed by `keepBytes`
   * of newer lines.
   */
  async #deletable(): Promise<string[]> {
    const old: string[] = [];
    let bytes = 0;
    for (const segment of (await listSegments(this.#folder)).reverse()) {
      const path = segmentPath(this.#folder, segment);
      if (bytes >= this.#retention.keepBytes) old.unshift(path);
      bytes += await sizeOf(path);
    }
    return old;
  }

  /**
   * Syncs the folders between the data folder and the segments, so that a new file survives a
   * crash.
   */
  async #syncFolders(): Promise<void> {
    for (const up of ['.', '..', '../..']) await syncPathInBackground(join(this.#folder, up));
  }
}

/**
 * Returns the head of a segment's contents. It tolerates corrupt lines: they are for the verifier
 * to find, and must not stop the server from logging.
 */
function headOf(segment: number, bytes: Buffer): ChainHead {
  const lines = [...splitLines(bytes)];
  const last = lines.at(-1)!;
  const line = Math.max(segment + lines.length - 1, parseLine(linkSchema, last)?.line ?? 0);
  return { line, hash: lineHash(last) };
}

async function sizeOf(path: string): Promise<number> {
  return (await unlessMissing(stat(path)))?.size ?? 0;
}

async function truncateTo(path: string, length: number): Promise<void> {
  if (length === 0) await rm(path, { force: true });
  else if ((await sizeOf(path)) > length) await truncate(path, length);
}
