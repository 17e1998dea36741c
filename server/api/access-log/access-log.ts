import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { FairSlots } from '../../system/net/fair-slots.ts';
import { shortText } from '../../system/text/plain-text.ts';
import { DiskQueue } from './disk-queue.ts';
import {
  ACCESS_LOG_FOLDER,
  type ChainEntry,
  type ChainHead,
  type ChainName,
  EMPTY_HEAD,
  encodeLines,
  RECORD_CHAINS,
  type RecordChain,
  type RecordEntry,
} from './format.ts';
import { HashChain } from './hash-chain.ts';
import {
  ACTIVITY_BYTES_MAX,
  CALLS_BYTES_MAX,
  DETAIL_CHARS_MAX,
  FIELD_CHARS_MAX,
  MEASURE_MS,
  READS_RESERVE,
  READS_WAITING_MAX,
  RETENTION,
  TALLY_MS,
  WRITES_WAITING_MAX,
} from './limits.ts';
import { LogQuotas } from './quotas.ts';
import { type FinishedFile, type LinesPage, readPage } from './segments.ts';
import { leftOut, RecordTally } from './tally.ts';

/**
 * One event for the access log. No field may contain an amount or a token. Any text is safe, and
 * long text is truncated.
 */
export interface AccessRecord {
  readonly who: string;
  /**
   * The caller's host, without the port, so that equal refusals on different connections are
   * counted together.
   */
  readonly from: string;
  readonly call: string;
  readonly detail: string;
  readonly outcome: string;
}

export type ChainHeads = Readonly<Record<RecordChain, ChainHead>>;

const ARCHIVE_HINT = "run 'evenkeel backup --access-log'";

/** Records that are written together with one sync (group commit). */
interface Batch {
  readonly entries: RecordEntry[];
  readonly linesByName: Map<string, number>;
  readonly durable: Promise<void>;
}

/**
 * One server's tamper-evident log of administrative calls and refused requests, stored as hash
 * chains. Its folder is created with the first line. See docs/operate/security.md.
 */
export class AccessLog {
  /** The caller names that may trim the log, and whose calls are still accepted when it is full. */
  readonly archivers: readonly string[];
  readonly #folder: string;
  readonly #log: LogLine;
  readonly #disk = new DiskQueue();
  readonly #chains = new Map<ChainName, HashChain>();
  readonly #problems = new Map<ChainName, string>();
  /**
   * Events that are counted in memory, and written as summary lines about once a second. `refusals`
   * counts refused requests. `calls` counts records that could not be stored, so that the log shows
   * the gap.
   */
  readonly #tallies = { calls: new RecordTally(), refusals: new RecordTally() };
  /** Payments and reads that had no space. They are written only once a minute, or they would fill the log. */
  readonly #overQuota = new RecordTally();
  readonly #measureTimer = setInterval(() => {
    this.#tallies.calls.putBack(this.#overQuota.take());
    this.#writeTalliesSoon();
    void this.#measure();
  }, MEASURE_MS).unref();
  readonly #quotas = new LogQuotas(CALLS_BYTES_MAX);
  readonly #activityQuotas = new LogQuotas(ACTIVITY_BYTES_MAX);
  readonly #reads = new FairSlots<object>(READS_WAITING_MAX, READS_RESERVE);
  #tallyTimer: NodeJS.Timeout | null = null;
  #nextBatch: Batch | null = null;
  #lastBatchEnded: Promise<void> = Promise.resolve();
  #heads: Promise<ChainHeads> | null = null;
  #isClosed = false;

  constructor(dataFolder: string, log: LogLine, archivers: readonly string[] = []) {
    this.archivers = archivers;
    this.#folder = join(dataFolder, ACCESS_LOG_FOLDER);
    this.#log = log;
    void this.#measure();
  }

  /** Why the log can't be written, or '' if it can. */
  get problem(): string {
    return this.#problems.values().next().value ?? '';
  }

  /**
   * How close the log is to refusing calls: the used fraction of its capacity, or of any one
   * caller's quota, whichever is highest. At 1, some caller is refused, or its payments and reads are left out.
   */
  get usedRatio(): number {
    return Math.max(this.#quotas.usedRatio, this.#activityQuotas.usedRatio);
  }

  /**
   * Returns `access_log_failed` if the log is full or the caller has used up its quota, or else
   * null.
   */
  refusalOf(name: string, isStaff: boolean): EvenkeelError | null {
    if (isStaff && this.archivers.includes(name)) return null;
    const why = this.#quotas.refusalOf(name, isStaff);
    return why === null ? null : failed('written', new Error(`${why}: ${ARCHIVE_HINT}`));
  }

  /**
   * Logs a refused request in the background, within a second. Equal refusals share one line with a
   * count. Never waits or throws. A flood of refusals may displace such lines, so use `write` for
   * the outcome of an administrative call.
   */
  countRefusal(record: AccessRecord): void {
    this.#tallies.refusals.add(entryOf(record));
    this.#writeTalliesSoon();
  }

  /**
   * Appends a record about a call, and resolves once it is durable. Rejects only with
   * `access_log_failed`. A call is logged before it runs, and again with its outcome. Set `isOwed`
   * for that second record, so that it is accepted even if the caller has too many lines queued.
   */
  write(record: AccessRecord, isOwed = false): Promise<void> {
    return this.#write(record, isOwed, this.#quotas);
  }

  /**
   * Appends a record about a payment or a read, like `write`. These have a quota of their own and only a
   * part of the log, so that they never cause an administrative call or a decision on a loan to be refused.
   */
  writeActivity(record: AccessRecord, isOwed = false): Promise<void> {
    const why = isOwed ? null : this.#activityQuotas.refusalOf(record.who, true);
    if (why === null) return this.#write(record, isOwed, this.#activityQuotas);
    this.#overQuota.add(leftOut(entryOf(record), record.who, record.from));
    return Promise.reject(failed('written', new Error(`${why}: ${ARCHIVE_HINT}`)));
  }

  /** Appends a record, and charges it to `quotas`. */
  async #write(record: AccessRecord, isOwed: boolean, quotas: LogQuotas): Promise<void> {
    const entry = entryOf(record);
    try {
      this.#checkOpen();
      this.#nextBatch ??= this.#newBatch();
      const { entries, linesByName, durable } = this.#nextBatch;
      // Payments and reads must not use up the queue of a caller's other lines either.
      const queue = quotas === this.#quotas ? record.who : `activity of ${record.who}`;
      const lines = linesByName.get(queue) ?? 0;
      if (lines >= WRITES_WAITING_MAX && !isOwed)
        throw new Error('too many lines are waiting to be written');
      linesByName.set(queue, lines + 1);
      entries.push(entry);
      await durable;
      const { length } = encodeLines(EMPTY_HEAD, [entry]).bytes;
      for (const one of [this.#quotas, this.#activityQuotas])
        one.add(one === quotas ? record.who : null, length);
    } catch (error) {
      // Retrying the write of this count is also how the log detects that it has recovered.
      this.#tallies.calls.add(leftOut(entry, entry.who, entry.from));
      this.#writeTalliesSoon();
      throw failed('written', error);
    }
  }

  /**
   * Records the head (newest line and hash) that another server reported for one of its hash
   * chains.
   */
  async recordHead(chain: RecordChain, server: number, head: ChainHead): Promise<void> {
    this.#checkOpen();
    await this.#append(`noted-${chain}`, [{ time: new Date().toISOString(), server, head }]);
  }

  /**
   * Returns the number and hash of the newest durable line of each hash chain. Other servers record
   * these to detect a later rewrite of this log. The limit on concurrent reads doesn't apply, so
   * that other readers can't prevent that.
   */
  heads(): Promise<ChainHeads> {
    this.#heads ??= this.#read(async () => ({
      calls: await this.#chain('calls').head(),
      refusals: await this.#chain('refusals').head(),
    })).finally(() => {
      this.#heads = null;
    });
    return this.#heads;
  }

  /**
   * Reads one page of a hash chain's lines. Throws `overloaded` if the caller named `reader` has
   * too many reads in progress.
   */
  async page(chain: ChainName, pageToken: string, fromMs = 0, reader = ''): Promise<LinesPage> {
    if (!this.#reads.canTake(reader))
      throw new EvenkeelError(
        'overloaded',
        'overloaded: too many callers are reading the access log; try again',
      );
    const read = {};
    this.#reads.take(reader, read);
    try {
      return await this.#read(() => readPage(join(this.#folder, chain), pageToken, fromMs));
    } finally {
      this.#reads.release(reader, read);
    }
  }

  /**
   * Frees disk space after a backup has stored the files of logged calls up to the one named
   * `storedThrough`. Deletes those files as far as retention allows, and returns the finished files
   * that remain. The callers' quotas reflect the freed space when it resolves.
   */
  async trim(storedThrough: string): Promise<FinishedFile[]> {
    const files = await this.#read(() => this.#chain('calls').trim(storedThrough));
    await this.#measure();
    return files;
  }

  /** Writes the pending counts and stops. Once it resolves, nothing touches the log's folder. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#measureTimer);
    if (this.#tallyTimer !== null) clearTimeout(this.#tallyTimer);
    await this.#lastBatchEnded;
    this.#tallies.calls.putBack(this.#overQuota.take());
    await this.#writeTallies();
    await this.#disk.idle();
  }

  async #measure(): Promise<void> {
    const measured = this.#disk.run(() => this.#chain('calls').bytes());
    await measured.then(
      (bytes) => {
        for (const one of [this.#quotas, this.#activityQuotas]) one.setUsedBytes(bytes);
      },
      () => {},
    );
  }

  #newBatch(): Batch {
    const entries: RecordEntry[] = [];
    const durable = this.#lastBatchEnded.then(() => {
      this.#nextBatch = null;
      return this.#append('calls', entries);
    });
    this.#lastBatchEnded = durable.catch(() => {});
    return { entries, linesByName: new Map(), durable };
  }

  #writeTalliesSoon(): void {
    if (this.#isClosed) return;
    this.#tallyTimer ??= setTimeout(() => void this.#onTallyTimer(), TALLY_MS).unref();
  }

  async #onTallyTimer(): Promise<void> {
    await this.#writeTallies();
    this.#tallyTimer = null;
    if (RECORD_CHAINS.some((chain) => !this.#tallies[chain].isEmpty)) this.#writeTalliesSoon();
  }

  async #writeTallies(): Promise<void> {
    await Promise.all(
      RECORD_CHAINS.map(async (chain) => {
        const tally = this.#tallies[chain];
        if (tally.isEmpty) return;
        const entries = tally.take();
        await this.#append(chain, entries).catch(() => tally.putBack(entries));
      }),
    );
  }

  async #append(chain: ChainName, entries: readonly ChainEntry[]): Promise<void> {
    try {
      await this.#disk.run(() => this.#chain(chain).append(entries));
    } catch (error) {
      const problem = `the access log can't be written: ${(error as Error).message}`;
      if (!this.#problems.has(chain)) this.#log('error', problem, { chain });
      this.#problems.set(chain, problem);
      throw error;
    }
    if (this.#problems.delete(chain))
      this.#log('info', 'the access log is writable again', { chain });
  }

  async #read<T>(work: () => Promise<T>): Promise<T> {
    try {
      this.#checkOpen();
      return await this.#disk.run(work);
    } catch (error) {
      throw error instanceof EvenkeelError ? error : failed('read', error);
    }
  }

  #chain(name: ChainName): HashChain {
    const chain =
      this.#chains.get(name) ?? new HashChain(join(this.#folder, name), RETENTION[name], this.#log);
    this.#chains.set(name, chain);
    return chain;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new Error('the server is stopping');
  }
}

function entryOf({ who, from, call, detail, outcome }: AccessRecord): RecordEntry {
  return {
    time: new Date().toISOString(),
    who: shortText(who, FIELD_CHARS_MAX),
    from: shortText(from, FIELD_CHARS_MAX),
    call: shortText(call, FIELD_CHARS_MAX),
    detail: shortText(detail, DETAIL_CHARS_MAX),
    outcome: shortText(outcome, FIELD_CHARS_MAX),
    count: 1,
  };
}

function failed(what: 'read' | 'written', cause: unknown): EvenkeelError {
  const why = (cause as Error).message;
  const text = `access_log_failed: this server's access log can't be ${what} (${why}); fix the cause, or use another server`;
  return new EvenkeelError('access_log_failed', text, { cause, nothingDone: true });
}
