import { close, fstatSync, openSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { CompressedSegment, compressSegment, isWorthCompressing } from './compressed-segment.ts';
import { freeFile } from './free-file.ts';
import { readAt } from './read-at.ts';
import { syncPathInBackground } from './sync-path.ts';

type Task = (finished: () => void) => void;

const COMPRESSED_DRAFT = '.lz4.tmp';
const RAW_DRAFT = '.plain.tmp';

/**
 * Whether the name is a temporary file from compressing or decompressing a log segment. It has not
 * replaced its segment, so it is safe to delete.
 */
export function isDraft(name: string): boolean {
  return name.endsWith(COMPRESSED_DRAFT) || name.endsWith(RAW_DRAFT);
}

/**
 * An open file of the write-ahead log, compressed or not, with its queue of operations. It changes
 * form by atomically renaming a synced temporary file, so a crash leaves one form intact, and both
 * read the same.
 */
export class OpenFile {
  /**
   * Whether the file's directory entry is known to be synced. It starts false for an existing file
   * too, because its creator may have died before the sync.
   */
  nameDurable = false;
  readonly #path: string;
  /** The queue of operations. The first is running, and the others wait. */
  readonly #tasks: Task[] = [];
  #fd: number;
  #compressed: CompressedSegment | null;
  #changes = 0;

  constructor(path: string, flags: 'r' | 'r+' | 'wx+') {
    this.#path = path;
    this.#fd = openSync(path, flags);
    this.#compressed = CompressedSegment.of(this.#fd);
  }

  /** The file descriptor. Compression replaces it, so don't keep it beyond the current task. */
  get fd(): number {
    return this.#fd;
  }

  get busy(): boolean {
    return this.#tasks.length > 0;
  }

  get isCompressed(): boolean {
    return this.#compressed !== null;
  }

  get rawBytes(): number {
    return this.#compressed?.rawBytes ?? fstatSync(this.#fd).size;
  }

  read(offset: number, length: number): Uint8Array {
    if (this.#compressed !== null) return this.#compressed.read(offset, length);
    const bytes = readAt(this.#fd, offset, Math.max(0, Math.min(length, this.rawBytes - offset)));
    return new Uint8Array(bytes.buffer, 0, bytes.length);
  }

  enqueue(task: Task): void {
    const finished = () => {
      this.#tasks.shift();
      this.#tasks[0]?.(finished);
    };
    this.#tasks.push(task);
    if (this.#tasks.length === 1) task(finished);
  }

  /** Queues a task that writes or removes the file. This aborts any compression in progress. */
  enqueueChange(task: Task): void {
    this.#changes += 1;
    this.enqueue(task);
  }

  /**
   * Compresses the file if that is worthwhile, while other operations continue. If it fails or is
   * aborted, the file is unchanged.
   */
  async compress(mayGoOn: () => boolean): Promise<void> {
    const changes = this.#changes;
    const isWanted = () => changes === this.#changes && mayGoOn();
    const source = await this.#asTask(() => open(this.#path, 'r'));
    try {
      if (!(await isWorthCompressing(source))) return;
      await this.#withDraft(COMPRESSED_DRAFT, async (draft, path) => {
        if (!(await compressSegment(source, draft, isWanted))) return;
        await draft.datasync();
        if (isWanted()) await this.#asTask(() => this.#replaceBy(path, true));
      });
    } finally {
      await source.close();
    }
  }

  /**
   * Decompresses the file in place. A task must call this before writing to a compressed file, as a
   * repair of corruption may.
   */
  expand(): Promise<void> {
    return this.#withDraft(RAW_DRAFT, async (draft, path) => {
      await this.#compressed!.expand(draft);
      await draft.datasync();
      await this.#replaceBy(path, false);
    });
  }

  #asTask<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => this.enqueue((finished) => resolve(work().finally(finished))));
  }

  async #withDraft(
    suffix: string,
    use: (draft: FileHandle, path: string) => Promise<void>,
  ): Promise<void> {
    const path = this.#path + suffix;
    const draft = await open(path, 'w');
    try {
      await use(draft, path);
    } finally {
      await draft.close();
      await rm(path, { force: true });
    }
  }

  /**
   * Renames the temporary file over this one. Readers keep the old form until the new one is open
   * and renamed.
   */
  async #replaceBy(draft: string, isCompressed: boolean): Promise<void> {
    let spare = openSync(draft, 'r+');
    try {
      const compressed = CompressedSegment.of(spare);
      if (isCompressed && compressed === null)
        throw new Error(`${draft} reads back differently than it was written`);
      await rename(draft, this.#path);
      [this.#fd, spare] = [spare, this.#fd];
      this.#compressed = compressed;
      this.nameDurable = false;
      await syncPathInBackground(dirname(this.#path));
    } catch (error) {
      await promisify(close)(spare);
      throw error;
    }
    await freeFile(spare);
  }
}
