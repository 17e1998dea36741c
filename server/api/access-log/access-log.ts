import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import { Places } from '../../system/net/places.ts';
import { shortText } from '../../system/text/plain-text.ts';
import { Chain } from './chain.ts';
import { DiskQueue } from './disk-queue.ts';
import {
  ACCESS_LOG_FOLDER,
  type ChainName,
  EMPTY_HEAD,
  type Entry,
  encodeLines,
  type Head,
  RECORD_CHAINS,
  type RecordChain,
  type RecordEntry,
} from './format.ts';
import {
  DETAIL_CHARS_MAX,
  FIELD_CHARS_MAX,
  MEASURE_MS,
  READS_RESERVE,
  READS_WAITING_MAX,
  RETENTION,
  TALLY_MS,
  WRITES_WAITING_MAX,
} from './limits.ts';
import { type FinishedFile, type Page, readPage } from './segments.ts';
import { LogShares } from './shares.ts';
import { leftOut, Tally } from './tally.ts';

/** No field may hold an amount or a token. Any text is safe here, and long ones are cut. */
export interface AccessRecord {
  readonly who: string;
  /** The caller's host. With a port, the same refusal would differ with each connection. */
  readonly from: string;
  readonly call: string;
  readonly detail: string;
  readonly outcome: string;
}

export type Heads = Readonly<Record<RecordChain, Head>>;

/** The records of a batch share one sync. */
interface Batch {
  readonly entries: RecordEntry[];
  readonly linesByName: Map<string, number>;
  readonly durable: Promise<void>;
}

/** The access log of one server: docs/operate/security.md. Its first line makes its folder. */
export class AccessLog {
  /** These names may trim the log, and are served while it is full. */
  readonly archivers: readonly string[];
  readonly #folder: string;
  readonly #log: LogLine;
  readonly #disk = new DiskQueue();
  readonly #chains = new Map<ChainName, Chain>();
  readonly #problems = new Map<ChainName, string>();
  /** The tally of calls counts the records that `write` has failed on. */
  readonly #tallies = { calls: new Tally(), refusals: new Tally() };
  readonly #measureTimer = setInterval(() => void this.#measure(), MEASURE_MS).unref();
  readonly #shares = new LogShares();
  readonly #reads = new Places<object>(READS_WAITING_MAX, READS_RESERVE);
  #tallyTimer: NodeJS.Timeout | null = null;
  #nextBatch: Batch | null = null;
  #lastBatchEnded: Promise<void> = Promise.resolve();
  #heads: Promise<Heads> | null = null;
  #isClosed = false;

  constructor(dataFolder: string, log: LogLine, archivers: readonly string[] = []) {
    this.archivers = archivers;
    this.#folder = join(dataFolder, ACCESS_LOG_FOLDER);
    this.#log = log;
    void this.#measure();
  }

  /** Says why the log can't be written, or is empty if all is well. */
  get problem(): string {
    return this.#problems.values().next().value ?? '';
  }

  /** Says how full the chain of calls is, or the fullest share of it. At 1 it takes no more. */
  get usedRatio(): number {
    return this.#shares.usedRatio;
  }

  /** Gives `access_log_failed` if the name has no room for a further call, or null. */
  refusalOf(name: string, isStaff: boolean): EvenkeelError | null {
    if (isStaff && this.archivers.includes(name)) return null;
    const why = this.#shares.refusalOf(name, isStaff);
    return why === null
      ? null
      : failed('written', new Error(`${why}: run 'evenkeel backup --access-log'`));
  }

  /**
   * Counts a refusal, to be written within a second. It never waits or throws. A flood may push
   * such lines out, so the outcome of an administrative call belongs to `write`.
   */
  note(record: AccessRecord): void {
    this.#tallies.refusals.add(entryOf(record));
    this.#writeTalliesSoon();
  }

  /**
   * Resolves once the line is durable. Rejects with `access_log_failed` and nothing else. The outcome
   * of something that has its `begun` line `isOwed`, and is taken however many lines are waiting.
   */
  async write(record: AccessRecord, isOwed = false): Promise<void> {
    const entry = entryOf(record);
    try {
      this.#checkOpen();
      this.#nextBatch ??= this.#newBatch();
      const { entries, linesByName, durable } = this.#nextBatch;
      const lines = linesByName.get(record.who) ?? 0;
      if (lines >= WRITES_WAITING_MAX && !isOwed)
        throw new Error('too many lines are waiting to be written');
      linesByName.set(record.who, lines + 1);
      entries.push(entry);
      await durable;
      this.#shares.add(record.who, encodeLines(EMPTY_HEAD, [entry]).bytes.length);
    } catch (error) {
      // Trying to write this count is also how the log finds out that it is well again.
      this.#tallies.calls.add(leftOut(entry, entry.who, entry.from));
      this.#writeTalliesSoon();
      throw failed('written', error);
    }
  }

  /** Keeps the head that another server has told of its chain. */
  async keepHead(chain: RecordChain, server: number, head: Head): Promise<void> {
    this.#checkOpen();
    await this.#append(`noted-${chain}`, [{ time: new Date().toISOString(), server, head }]);
  }

  /** Gives the newest durable lines. Readers can't crowd out the servers that ask for them. */
  heads(): Promise<Heads> {
    this.#heads ??= this.#read(async () => ({
      calls: await this.#chain('calls').head(),
      refusals: await this.#chain('refusals').head(),
    })).finally(() => {
      this.#heads = null;
    });
    return this.#heads;
  }

  async page(chain: ChainName, pageToken: string, fromMs = 0, reader = ''): Promise<Page> {
    if (!this.#reads.hasOneFor(reader))
      throw new EvenkeelError(
        'overloaded',
        'overloaded: too many callers are reading the access log; ask again',
      );
    const read = {};
    this.#reads.take(reader, read);
    try {
      return await this.#read(() => readPage(join(this.#folder, chain), pageToken, fromMs));
    } finally {
      this.#reads.giveBack(reader, read);
    }
  }

  /** Does what `Chain.trim` does to the calls. The room is there when it resolves. */
  async trim(storedThrough: string): Promise<FinishedFile[]> {
    const files = await this.#read(() => this.#chain('calls').trim(storedThrough));
    await this.#measure();
    return files;
  }

  /** Writes what is counted. Once it resolves, nothing touches the folder any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#measureTimer);
    if (this.#tallyTimer !== null) clearTimeout(this.#tallyTimer);
    await this.#lastBatchEnded;
    await this.#writeTallies();
    await this.#disk.idle();
  }

  async #measure(): Promise<void> {
    const measured = this.#disk.run(() => this.#chain('calls').bytes());
    await measured.then(
      (bytes) => this.#shares.measured(bytes),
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

  async #append(chain: ChainName, entries: readonly Entry[]): Promise<void> {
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

  #chain(name: ChainName): Chain {
    const chain =
      this.#chains.get(name) ?? new Chain(join(this.#folder, name), RETENTION[name], this.#log);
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
  const text = `access_log_failed: this server's access log can't be ${what} (${why}); fix that, or ask another server`;
  return new EvenkeelError('access_log_failed', text, { cause, nothingDone: true });
}
