import {
  close,
  closeSync,
  fdatasync,
  fsync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statfsSync,
  unlink,
  write,
  writev,
} from 'node:fs';
import { join } from 'node:path';
import { type Disk, type DiskDone, DiskError, type DiskWrite } from '../../core/disk.ts';
import { type CompressorOptions, SegmentCompressor } from './compressor.ts';
import type { FlushThread } from './flush-thread.ts';
import { freeFile } from './free-file.ts';
import { isOutOfSpace, NO_SPACE_RETRY_MS } from './no-space.ts';
import { isDraft, OpenFile } from './open-file.ts';

/** Maximum buffers in one `writev` on Linux (IOV_MAX). */
const CHUNKS_MAX = 1024;

/**
 * The write-ahead log's `Disk` on a real folder. Files stay open. Each file's writes, syncs and
 * removal run in call order, while reads are synchronous and don't wait for them.
 */
export class NodeDisk implements Disk {
  /** Receives the duration of each `writeAndSync`. */
  onSynced: (tookMs: number) => void = () => {};
  /** Whether a write that finds the disk full waits for space, instead of failing. */
  waitsForSpace = false;
  readonly #folder: string;
  readonly #folderFd: number;
  readonly #files = new Map<string, OpenFile>();
  readonly #compressor: SegmentCompressor | null;
  readonly #thread: FlushThread | null;
  #removals = 0;
  #closed = false;

  /**
   * With `compression` null it reads compressed segments but creates none. With `thread` null all
   * I/O goes through Node's thread pool.
   */
  constructor(
    folder: string,
    compression: CompressorOptions | null = null,
    thread: FlushThread | null = null,
  ) {
    this.#thread = thread;
    mkdirSync(folder, { recursive: true });
    this.#folder = folder;
    this.#folderFd = openSync(folder, 'r');
    this.#compressor = compression && new SegmentCompressor(compression, () => this.freeBytes());
    for (const draft of readdirSync(folder).filter(isDraft)) rmSync(join(folder, draft));
  }

  list(): string[] {
    return readdirSync(this.#folder)
      .filter((name) => !isDraft(name))
      .sort();
  }

  size(name: string): number {
    return this.#existing(name)?.rawBytes ?? 0;
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const file = this.#existing(name);
    if (file === null) return new Uint8Array(0);
    try {
      return file.read(offset, length);
    } catch (error) {
      throw new DiskError('read', name, error);
    }
  }

  write(name: string, offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    const file = this.#file(name, done);
    file?.enqueueChange((finished) =>
      this.#write(file, [{ offset, chunks }], ending('write', name, finished, done)),
    );
  }

  sync(name: string, done: DiskDone): void {
    const file = this.#file(name, done);
    file?.enqueue((finished) => this.#sync(file, ending('sync', name, finished, done)));
  }

  writeAndSync(name: string, writes: readonly DiskWrite[], done: DiskDone): void {
    const file = this.#file(name, done);
    file?.enqueueChange((finished) => {
      const canUseThread = file.nameDurable && !file.isCompressed;
      const flushed = ending('flush', name, finished, done);
      const timed =
        (then: DiskDone, tookMs: () => number): DiskDone =>
        (error) => {
          this.onSynced(tookMs());
          then(error);
        };
      const flushInPool = (): void => {
        const begunMs = performance.now();
        const synced = timed(
          ending('sync', name, finished, done),
          () => performance.now() - begunMs,
        );
        this.#write(file, writes, (error) => {
          if (error === null) this.#sync(file, synced);
          else ending('write', name, finished, done)(error);
        });
      };
      const thread = canUseThread ? this.#thread : null;
      const ended = timed(flushed, () => thread!.tookMs);
      const afterThread: DiskDone = (error) =>
        error !== null && isOutOfSpace(error) ? flushInPool() : ended(error);
      if (thread?.tryFlush(file.fd, writes, afterThread) !== true) flushInPool();
    });
  }

  remove(name: string, done: DiskDone): void {
    const file = this.#file(name, done);
    if (file === null) return;
    this.#compressor?.forget(name);
    this.#removals += 1;
    file.enqueueChange((finished) => {
      const end = (error: Error | null) => {
        this.#removals -= 1;
        finished();
        done(error === null ? null : new DiskError('remove', name, error));
      };
      unlink(join(this.#folder, name), (error) => {
        if (error !== null) {
          end(error);
          return;
        }
        this.#files.delete(name);
        fsync(this.#folderFd, (syncError) => {
          if (syncError === null) freeFile(file.fd).then(() => end(null), end);
          else close(file.fd, () => end(syncError));
        });
      });
    });
  }

  compress(name: string): void {
    const file = this.#existing(name);
    if (file !== null) this.#compressor?.add(name, file);
  }

  /** Stops compression permanently, so that the disk soon ceases to be `busy`. */
  stopCompressing(): void {
    this.#compressor?.stop();
  }

  freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.#folder);
    return bavail * bsize;
  }

  /** Whether any operation, removal or compression is in progress. */
  get busy(): boolean {
    if (this.#removals > 0 || this.#compressor?.busy === true) return true;
    return [...this.#files.values()].some(({ busy }) => busy);
  }

  /** Closes all files. No operation may be in progress. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const { fd } of this.#files.values()) closeSync(fd);
    this.#files.clear();
    closeSync(this.#folderFd);
  }

  /**
   * Performs the writes, and with `waitsForSpace` repeats them until they fit. That is safe, because
   * each has its offset, and nothing relies on them before the sync.
   */
  #write(file: OpenFile, writes: readonly DiskWrite[], done: DiskDone): void {
    writeTo(file, writes, (error) => {
      if (error === null || !this.waitsForSpace || !isOutOfSpace(error)) done(error);
      else setTimeout(() => this.#write(file, writes, done), NO_SPACE_RETRY_MS);
    });
  }

  #sync(file: OpenFile, done: DiskDone): void {
    fdatasync(file.fd, (error) => {
      if (error !== null || file.nameDurable) {
        done(error);
        return;
      }
      fsync(this.#folderFd, (folderError) => {
        file.nameDurable = folderError === null;
        done(folderError);
      });
    });
  }

  #existing(name: string): OpenFile | null {
    const open = this.#files.get(name);
    if (open !== undefined) return open;
    try {
      return this.#open(name, 'r+');
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
      throw new DiskError('open', name, error);
    }
  }

  /**
   * Returns the open file, and creates it if it is missing. On failure it returns null, and passes
   * the error to `done` asynchronously.
   */
  #file(name: string, done: DiskDone): OpenFile | null {
    try {
      return this.#existing(name) ?? this.#open(name, 'wx+');
    } catch (error) {
      const failure = error instanceof DiskError ? error : new DiskError('open', name, error);
      setImmediate(done, failure);
      return null;
    }
  }

  #open(name: string, flags: 'r+' | 'wx+'): OpenFile {
    const file = new OpenFile(join(this.#folder, name), flags);
    this.#files.set(name, file);
    return file;
  }
}

/**
 * Returns the completion callback for a file operation. It starts the file's next operation, and
 * then calls `done`.
 */
function ending(operation: string, name: string, finished: () => void, done: DiskDone): DiskDone {
  return (error) => {
    finished();
    done(error === null ? null : new DiskError(operation, name, error));
  };
}

/**
 * Performs the writes in order, and stops at the first failure. `writes` must not be empty. A
 * compressed file is decompressed first.
 */
function writeTo(file: OpenFile, writes: readonly DiskWrite[], done: DiskDone): void {
  if (file.isCompressed) {
    file.expand().then(() => writeTo(file, writes, done), done);
    return;
  }
  const { offset, chunks } = writes[0]!;
  const filled = chunks.filter((chunk) => chunk.length > 0);
  writeAll(file.fd, offset, filled, (error) => {
    if (error !== null || writes.length === 1) done(error);
    else writeTo(file, writes.slice(1), done);
  });
}

/** Writes all chunks at `offset`, continuing after short writes. */
function writeAll(
  fd: number,
  offset: number,
  chunks: readonly Uint8Array[],
  done: (error: Error | null) => void,
): void {
  const [first, second] = chunks;
  if (first === undefined) {
    setImmediate(done, null);
    return;
  }
  const next = (error: Error | null, written: number) => {
    if (error !== null) {
      done(error);
      return;
    }
    const left = rest(chunks, written);
    if (left.length === 0) done(null);
    else writeAll(fd, offset + written, left, done);
  };
  if (second === undefined) write(fd, first, 0, first.length, offset, next);
  else writev(fd, chunks.slice(0, CHUNKS_MAX), offset, next);
}

function rest(chunks: readonly Uint8Array[], written: number): Uint8Array[] {
  const left: Uint8Array[] = [];
  for (const chunk of chunks) {
    if (written < chunk.length) left.push(written > 0 ? chunk.subarray(written) : chunk);
    written = Math.max(0, written - chunk.length);
  }
  return left;
}
