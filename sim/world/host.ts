import type { Entry, ServerId } from '../../consensus/types.ts';
import type { EntryResults } from '../../ledger/machine/machine.ts';
import type { ArbiterHost, ArbiterRecord, Bucket } from '../../server/core/arbiter/records.ts';
import { AdmissionQueues } from '../../server/core/gateway/admission-queues.ts';
import type { Gateway } from '../../server/core/gateway/api.ts';
import type { ServerHistory } from '../../server/core/history/incarnations.ts';
import { ADMISSION_POLL_MS } from '../../server/core/limits.ts';
import { LOG_FORMAT_VERSION, Log, LogError } from '../../server/core/log/log.ts';
import { messageProblem } from '../../server/core/peers/message-problem.ts';
import { type Lane, laneOf, type PeerMessage } from '../../server/core/peers/messages.ts';
import type { Promotability } from '../../server/core/promotion/hold.ts';
import type { Release } from '../../server/core/release.ts';
import { Server, type ServerOptions } from '../../server/core/server/server.ts';
import type { Topology } from '../../server/core/topology.ts';
import { SimulatedBooks, type SimulatedBooksOptions } from '../books/books.ts';
import { quantile } from '../report/quantile.ts';
import type { CpuCores } from './cores.ts';
import type { SimCosts } from './costs.ts';
import { SimDisk } from './disk.ts';
import type { CrashChooser } from './disk-file.ts';
import { HostClock } from './host-clock.ts';
import { Random } from './random.ts';
import { fnv1a, mix } from './run-hash.ts';
import type { Scheduler } from './scheduler.ts';
import { ServedGateway, type SimCaller } from './served-gateway.ts';
import { StreamReader } from './stream-reader.ts';
import { SimThreads } from './threads.ts';
import type { LedEntries, RoundWork } from './work.ts';

/** Duration of a disk write if the simulation has no cost model. */
const WRITE_US = 30;
/** Duration of a disk sync if the simulation has no cost model. */
const SYNC_US = 200;
/** Base duration of an SQLite commit without a cost model, and of deleting a unit's files. */
const BOOKS_US = 2_000;
const BOOKS_BYTES_PER_US = 160;
/** Maximum number of archiving steps (delete transactions) that a replica performs at a time. */
const ARCHIVE_STEPS = 16;
/** Interval at which a background integrity check of each unit's SQLite books starts. */
const CHECK_MS = 1_500;
/** The possible intervals, in ticks, between a replica's bursts of archiving. */
const ARCHIVE_TICKS = [1, 3, 10, 25];
/**
 * Maximum number of skipped ticks whose CPU cost one tick is charged with: a heartbeat interval.
 */
const TICKS_AT_ONCE_MAX = 10;
/** Interval, in ticks, at which a server stores what it has seen of its peers. */
const HISTORIES_TICKS = 50;
/** Added to the process ids of a second machine with a server's id, to keep them apart. */
const TWIN_PROCESSES = 1_000_000;
/** Initial time of all simulated wall clocks: 2026-01-01T00:00:00Z, in ns since the Unix epoch. */
export const WALL_START_NS = 1_767_225_600_000_000_000n;

export interface HostOptions {
  readonly scheduler: Scheduler;
  readonly seed: number;
  readonly server: ServerOptions;
  /**
   * The CPU and disk model. If null, CPU time is free, and each input is handled at once on its
   * own.
   */
  readonly model: CostModel | null;
  readonly books: SimulatedBooksOptions;
  readonly bucket: Bucket;
  /**
   * Called, as a separate event, when the server has read of a disaster promotion in the arbiter's
   * bucket.
   */
  promoted(record: ArbiterRecord): void;
  /**
   * Sends a frame: the messages that one iteration of the server produced for one peer and traffic
   * class.
   */
  send(from: ServerId, to: ServerId, lane: Lane, frame: readonly PeerMessage[]): void;
  log(server: ServerId, level: string, text: string): void;
  /**
   * Called after a unit on the server has applied a log entry. `results` is null unless it is a
   * command.
   */
  readonly applied?: (
    server: ServerId,
    unit: number,
    entry: Entry,
    results: EntryResults | null,
  ) => void;
  /** Called after the server has deleted its replica of a unit that moved away. */
  readonly deleted?: (unit: number) => void;
  /** Called, as a separate event, when the server asks for its process to exit. */
  fatal(server: ServerId, error: Error): void;
}

/** The resources that make a simulated host's work take time: costs, CPU cores and disk. */
export interface CostModel {
  readonly costs: SimCosts;
  /** The CPU cores on which the host's threads run. */
  readonly cores: CpuCores;
  /**
   * The disk that all hosts share, modelled as a single core so that it performs one operation at a
   * time. Null if each host has its own.
   */
  readonly sharedDisk: CpuCores | null;
}

type EventKind = 'tick' | 'turn' | 'disk' | 'books' | 'doors' | 'fatal';

/** Counters of events on a simulated host. They show whether an injected fault took effect. */
export interface HostCounts {
  /** Number of events that had to wait because the process was paused. */
  held: number;
  /** Number of connection attempts that got no response. */
  swallowed: number;
  /** Number of SQLite commits handed to the storage thread. */
  commits: number;
  wallReads: number;
  ticks: number;
  /** Number of event-loop rounds of the main thread. Counted only with a cost model. */
  rounds: number;
}

/**
 * A simulated machine that runs the production `Server`, driven by simulated events instead of by
 * Node's event loop. Its disk and SQLite books outlive the process.
 */
export class Host {
  readonly id: ServerId;
  readonly zone: string;
  #options: HostOptions;
  readonly disk: SimDisk;
  readonly #books = new Map<number, SimulatedBooks>();
  /** The content of the data folder's file of histories. */
  #histories: ReadonlyMap<ServerId, ServerHistory> = new Map();
  /** The unit in the data folder's mark of a quarantine, or null. */
  #quarantinedUnit: number | null = null;
  /** Whether an operator has run `member readmit` since the last start. */
  isReadmitted = false;
  /** Whether the data folder comes from a snapshot, and so may lack what the server has promised. */
  isRestored = false;
  /**
   * Process generation, incremented at every start and exit, so that a dead process's events are
   * ignored.
   */
  #process = 0;
  #server: Server | null = null;
  /** The process's admission queues for client requests. Null until they are first needed. */
  #queues: AdmissionQueues | null = null;
  /** The reader of each client's request stream, by connection. */
  readonly #readers = new Map<string, StreamReader>();
  /** Whether the process has closed its connections in order to exit. */
  #isLeaving = false;
  /**
   * Outgoing messages since the server's last iteration, grouped by peer and traffic class, in
   * order of first use.
   */
  #outbox: { to: ServerId; lane: Lane; frame: PeerMessage[] }[] = [];
  /** Whether an iteration of the server's loop is already scheduled. */
  #isWoken = false;
  /** Timer ticks since the server's last tick ran. Its next tick is charged for their CPU cost. */
  #ticksSkipped = 0;
  readonly #labels: Readonly<Record<EventKind, number>>;
  /** The CPU model of the running process. Null if there is no process, or no cost model. */
  #threads: SimThreads | null = null;
  readonly #led: LedEntries = new Map();
  readonly #diskTimes: Random;
  /** Slowdown factor for all CPU work. 1 is normal. */
  cpuSlowness = 1;
  /** Slowdown factor for each disk operation. 1 is normal. */
  diskSlowness = 1;
  /** Slowdown factor for each SQLite commit. 1 is normal. */
  booksSlowness = 1;
  /**
   * Whether background integrity checks of the SQLite books run. They are slow, so they are enabled
   * only on hosts with injected corruption.
   */
  checksBooks = false;
  /** Error added to the wall clock. */
  clockOffsetMs = 0;
  /** If true, connection attempts get no response, not even a refusal. */
  swallowsConnections = false;
  /** The software release that the next process will run. */
  release: Release;
  /**
   * Whether the server was fit for a disaster promotion, as its last process reported when it
   * disconnected or ended. Null if unknown.
   */
  lastPromotability: Promotability | null = null;
  readonly #clock: HostClock;
  /** The highest reading of the wall clock so far, in µs since WALL_START_NS. */
  #latestWallUs = Number.NEGATIVE_INFINITY;
  readonly counts: HostCounts = {
    held: 0,
    swallowed: 0,
    commits: 0,
    wallReads: 0,
    ticks: 0,
    rounds: 0,
  };
  /**
   * The events that wait, in order, while the process is paused as by SIGSTOP. Null if it isn't
   * paused.
   */
  #held: (() => void)[] | null = null;

  constructor(options: HostOptions) {
    this.#options = options;
    this.id = options.server.self;
    this.zone = options.server.zone;
    this.release = options.server.release;
    this.#clock = new HostClock(options.scheduler);
    const label = (of: EventKind) => fnv1a(`server ${this.id} ${of}`);
    this.#labels = {
      tick: label('tick'),
      turn: label('turn'),
      disk: label('disk'),
      books: label('books'),
      doors: label('doors'),
      fatal: label('fatal'),
    };
    this.#diskTimes = new Random(options.seed, `disk times of server ${this.id}`);
    this.disk = new SimDisk((kind, bytes, done) => {
      if (kind === 'sync' && this.#threads !== null) this.#threads.work.flushes += 1;
      this.#atRoundEnd(() => this.#scheduleDisk(kind, bytes, () => this.#guard(done)));
    });
  }

  /** The running server, or null if there is no process or it has closed its connections. */
  get server(): Server | null {
    return this.#isLeaving ? null : this.#server;
  }

  /** Whether a process exists, even if it has closed its connections. */
  get isRunning(): boolean {
    return this.#server !== null;
  }

  /** Closes the process's connections. It keeps running, but is unreachable and sends nothing. */
  disconnect(): void {
    this.lastPromotability = this.#server?.promotability ?? null;
    this.#isLeaving = true;
  }

  get books(): ReadonlyMap<number, SimulatedBooks> {
    return this.#books;
  }

  /**
   * The latest time that the machine's wall clock has shown, in ms since 1970. It doesn't decrease
   * when the clock is set back.
   */
  get latestWallMs(): number {
    this.#readWallUs();
    return Number(WALL_START_NS / 1_000_000n) + Math.ceil(this.#latestWallUs / 1_000);
  }

  #readWallUs(): number {
    const us = this.#clock.wallUs + this.clockOffsetMs * 1_000;
    this.#latestWallUs = Math.max(this.#latestWallUs, us);
    return us;
  }

  /** Starts a new server process on what the host's disk holds. */
  start(): void {
    if (this.#server !== null) throw new Error(`server ${this.id} is running`);
    this.#process += 1;
    this.#isLeaving = false;
    this.#isWoken = false;
    this.#outbox = [];
    this.#threads = this.#startThreads();
    // A pause applies to the machine, and so to a new process too.
    if (this.isPaused) this.pause();
    this.disk.failSyncs(0);
    const random = new Random(this.#options.seed, `server ${this.id} process ${this.#process}`);
    const { applied } = this.#options;
    const settings = { ...this.#options.server, release: this.release };
    this.#server = new Server(settings, {
      disk: this.disk,
      clock: {
        monotonicMs: () => this.#clock.monotonicUs / 1_000,
        wallNs: () => {
          this.counts.wallReads += 1;
          return WALL_START_NS + BigInt(Math.round(this.#readWallUs())) * 1_000n;
        },
      },
      random: () => random.next(),
      randomWords: (length) => Uint32Array.from({ length }, () => random.next()),
      epoch: this.#process,
      histories: {
        stored: this.#histories,
        isReadmitted: this.isReadmitted,
        quarantinedUnit: this.#quarantinedUnit,
        saveQuarantine: (unit) => {
          this.#quarantinedUnit = unit;
        },
        save: (histories) => {
          this.#histories = new Map(histories);
          this.isReadmitted = false;
        },
      },
      openBooks: (unit) => this.#openBooks(unit),
      hasBooks: (unit) => this.#books.has(unit),
      removeBooks: (unit, done) =>
        this.#later(BOOKS_US * this.booksSlowness, mix(this.#labels.books, unit), () => {
          this.#books.get(unit)?.remove();
          this.#books.delete(unit);
          this.#options.deleted?.(unit);
          done(null);
        }),
      send: (to, message) => this.#enqueue(to, message),
      wake: () => this.#wake(),
      log: (level, text) => this.#options.log(this.id, level, text),
      ...(applied && { applied: (unit, entry, results) => applied(this.id, unit, entry, results) }),
      fatal: (error) => this.#fatal(error),
      arbiter: this.#arbiter(),
    });
    this.#tick();
  }

  /**
   * Returns the current process's access to the arbiter's bucket. Responses are dropped if the
   * process has ended.
   */
  #arbiter(): ArbiterHost {
    const { bucket } = this.#options;
    const process = this.#process;
    const asInput =
      <Result>(done: (error: Error | null, result: Result) => void): typeof done =>
      (error, result) => {
        if (process === this.#process) this.#input(() => done(error, result));
      };
    return {
      read: (url, name, done) => bucket.read(url, name, asInput(done)),
      create: (url, name, text, done) => bucket.create(url, name, text, asInput(done)),
      promoted: (record) =>
        this.#later(0, this.#labels.fatal, () => this.#options.promoted(record)),
    };
  }

  /**
   * Cuts the power: the process dies, and unsynced writes may be lost or torn. `booksInFlight` says
   * whether an SQLite commit in progress survives. `choose` decides what the disk keeps, and is
   * random by default.
   */
  kill(booksInFlight: 'lost' | 'kept' = 'lost', choose?: CrashChooser): void {
    if (this.#server === null) throw new Error(`server ${this.id} is not running`);
    this.#server.stop();
    this.#processEnded();
    const random = new Random(this.#options.seed, `server ${this.id} crash ${this.#process}`);
    this.disk.cutPower(choose ?? ((options) => random.below(options)));
    for (const books of this.#books.values()) books.crash(booksInFlight);
  }

  /**
   * Kills only the process. Its completed writes stay readable, whether or not they were synced.
   */
  die(): void {
    if (this.#server === null) throw new Error(`server ${this.id} is not running`);
    this.#server.stop();
    this.#processEnded();
    const random = new Random(this.#options.seed, `server ${this.id} death ${this.#process}`);
    this.disk.kill(() => random.next());
    for (const books of this.#books.values()) books.kill();
  }

  /** Ends the process cleanly. Throws if any I/O is in progress. */
  exit(): void {
    if (!this.isIdle) throw new Error(`server ${this.id} still has work under way`);
    this.#saveHistories();
    this.#server?.stop();
    this.#processEnded();
    for (const books of this.#books.values()) books.crash('kept');
  }

  #saveHistories(): void {
    if (this.#server !== null) this.#histories = new Map(this.#server.history.histories);
  }

  #processEnded(): void {
    // Under a small memory limit, held write batches may be released even at the end of a graceful
    // stop.
    if (!this.#isLeaving || this.#options.server.holdLimits !== undefined)
      this.lastPromotability = this.#server?.promotability ?? null;
    this.#server = null;
    this.#queues = null;
    this.#readers.clear();
    this.#process += 1;
    this.#threads?.stop();
    this.#threads = null;
  }

  /** Whether no disk operation and no SQLite commit is in progress. */
  get isIdle(): boolean {
    const committing = [...this.#books.values()].some((books) => books.isCommitting);
    return this.disk.doing === 'idle' && !committing;
  }

  /**
   * Whether the main thread is working or has input queued, and so may hold received or unsent
   * frames.
   */
  get isBusy(): boolean {
    return this.#threads?.isLogicIdle === false;
  }

  /** Deletes the SQLite files of all units. The server must be down. */
  loseBooks(): void {
    for (const books of this.#books.values()) books.remove();
    this.#books.clear();
  }

  /** Deletes the files of the write-ahead log. The server must be down. */
  loseLog(): void {
    this.disk.removeAll();
  }

  /** Copies the log's files while the server is down. Returns a function that restores the copy. */
  copyLog(): () => void {
    const copy = this.disk.fork(() => {});
    return () => this.disk.restoreFrom(copy);
  }

  /** Returns an empty second machine with this one's configuration, which no check observes. */
  twin(send: HostOptions['send']): Host {
    const { applied: _, deleted: __, ...options } = this.#options;
    const ignore = (): void => {};
    const twin = new Host({ ...options, send, log: ignore, fatal: ignore, promoted: ignore });
    twin.release = this.release;
    twin.#process = this.#process + TWIN_PROCESSES;
    return twin;
  }

  /**
   * Replaces this stopped server's data folder by a snapshot of the volume of `source`, which may be
   * running. As after a power cut, `random` decides which unsynced writes the log keeps.
   */
  copyFolder(source: Host, random: Random): void {
    const disk = source.disk.fork(() => {});
    disk.cutPower((options) => random.below(options));
    this.disk.restoreFrom(disk);
    this.#histories = source.#histories;
    this.isRestored = true;
    this.loseBooks();
    for (const [unit, books] of source.#books) this.#openBooks(unit).copyFrom(books);
  }

  /** Opens the log on a copy of the disk, as a process that started now would see it. */
  readLog(): Log {
    return this.#openLog(this.disk.fork(() => {}));
  }

  /**
   * Makes the stopped server the sole founder of a new cluster, with a new log that `fill` writes.
   * Used for a disaster promotion.
   */
  foundCluster(clusterId: string, topology: Topology, fill: (log: Log) => void): void {
    const server = { ...this.#options.server, clusterId, topology, founders: [this.id] };
    this.#options = { ...this.#options, server };
    this.#histories = new Map();
    // `evenkeel promote` syncs the books before it writes the log, so no power cut undoes their
    // commits.
    for (const books of this.#books.values()) books.crash('kept');
    const steps: (() => void)[] = [];
    const disk = new SimDisk((_kind, _bytes, done) => steps.push(done));
    const log = this.#openLog(disk);
    fill(log);
    log.flush((error) => {
      if (error !== null) throw error;
    });
    for (const step of steps) step();
    this.disk.restoreFrom(disk);
  }

  #openLog(disk: SimDisk): Log {
    const { clusterId, segmentBytes, logCacheBytes } = this.#options.server;
    const identity = {
      clusterId,
      server: this.id,
      zone: this.zone,
      formatVersion: LOG_FORMAT_VERSION,
    };
    return Log.open(disk, identity, { segmentBytes, cacheBytes: logCacheBytes });
  }

  /** Cancels any sync failure that was injected and hasn't happened yet. */
  cancelSyncFailure(): void {
    this.disk.failSyncs(0);
  }

  /** Makes the log's next sync fail, so that the server must exit. */
  failNextSync(): void {
    this.disk.failSyncs(1);
  }

  get isPaused(): boolean {
    return this.#held !== null;
  }

  /** Pauses the process, as SIGSTOP does, until `resume`. */
  pause(): void {
    this.#held ??= [];
    this.#threads?.hold();
  }

  /** Resumes a paused process, and runs the events that were held meanwhile, in order. */
  resume(): void {
    const held = this.#held;
    this.#held = null;
    for (const run of held ?? []) this.#whenResumed(run);
    this.#threads?.release();
  }

  pauseFor(us: number): void {
    this.pause();
    this.#options.scheduler.after(us, `server ${this.id} on`, () => this.resume());
  }

  get driftPpm(): number {
    return this.#clock.driftPpm;
  }

  /** Makes the server's clocks and ticks run fast by `ppm` parts per million from now on. */
  drift(ppm: number): void {
    this.#clock.drift(ppm);
  }

  receive(from: ServerId, frame: readonly PeerMessage[]): void {
    const running = this.#server;
    if (running === null) return;
    this.#input(() => {
      let needsRun = false;
      for (const message of frame) {
        const problem = messageProblem(message);
        if (problem !== null) throw new Error(`server ${from} says what no peer takes: ${problem}`);
        needsRun = running.receive(from, message) || needsRun;
      }
      this.#threads?.work.received(frame);
      if (!needsRun) return;
      if (this.#threads === null) this.#iterate();
      else this.#wake();
    });
  }

  /**
   * Calls `read` with the server's gateway once the process has time for a client's input, or never
   * if there is no process. Without a `caller`, requests bypass admission control.
   */
  serve(read: (gateway: Gateway) => void, caller: SimCaller | null = null): void {
    const running = this.#server;
    if (running === null) return;
    const isFree = this.#threads === null && caller === null;
    this.#input(() => read(isFree ? running.gateway : this.#served(running, caller)));
  }

  #served({ gateway }: Server, caller: SimCaller | null): Gateway {
    this.#queues ??= this.#openQueues(gateway);
    return new ServedGateway({
      gateway,
      queues: this.#queues,
      caller,
      reader: caller?.isStream === true ? this.#readerOf(caller.peer, this.#queues) : null,
      onRequest: (events) => {
        if (this.#threads === null) return;
        this.#threads.work.requests += 1;
        this.#threads.work.requestTransfers += events;
      },
      respond: (answer) => this.#atRoundEnd(answer),
    });
  }

  #readerOf(peer: string, { writes }: AdmissionQueues): StreamReader {
    let reader = this.#readers.get(peer);
    if (reader === undefined) {
      reader = new StreamReader(peer, writes, (run) =>
        this.#later(0, this.#labels.doors, () => this.#input(run)),
      );
      this.#readers.set(peer, reader);
    }
    return reader;
  }

  #openQueues(gateway: Gateway): AdmissionQueues {
    const queues = new AdmissionQueues(gateway, () => this.#clock.monotonicUs / 1_000);
    const poll = () =>
      this.#later(ADMISSION_POLL_MS * 1_000, this.#labels.doors, () => {
        this.#input(() => queues.step());
        poll();
      });
    poll();
    return queues;
  }

  /**
   * Makes a server that can reach no other zone send its clients away, as a real one checks every
   * 100 ms.
   */
  sendClientsAwayIfCutOff(): void {
    this.#whenResumed(() =>
      this.#guard(() => {
        this.#server?.sendClientsAwayIfCutOff();
        this.#iterate();
      }),
    );
  }

  serverDown(server: ServerId): void {
    this.#input(() => {
      this.#server?.serverDown(server);
      this.#wake();
    });
  }

  serverReconnected(server: ServerId): void {
    this.#input(() => {
      this.#server?.serverReconnected(server);
      this.#wake();
    });
  }

  #wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    if (this.#threads === null) {
      this.#later(0, this.#labels.turn, () => {
        this.#isWoken = false;
        this.#guard(() => this.#iterate());
      });
    } else this.#threads.wake();
  }

  #iterate(): void {
    this.#server?.runIteration();
    const frames = this.#outbox;
    this.#outbox = [];
    for (const { to, lane, frame } of frames) this.#send(to, lane, frame);
  }

  #send(to: ServerId, lane: Lane, frame: readonly PeerMessage[]): void {
    if (!this.#isLeaving) this.#options.send(this.id, to, lane, frame);
  }

  #startThreads(): SimThreads | null {
    const { model } = this.#options;
    if (model === null) return null;
    return new SimThreads({
      costs: model.costs,
      cores: model.cores,
      labels: this.#labels,
      slowness: this,
      round: (inputs, work) => this.#round(inputs, work),
      roundEnded: () => {
        if (this.#isWoken) this.#threads?.wake();
      },
      committed: (done) => this.#input(done),
    });
  }

  #round(inputs: readonly (() => void)[], work: RoundWork): void {
    for (const input of inputs) this.#guard(input);
    if (this.#isWoken) {
      this.#isWoken = false;
      work.iterations += 1;
      this.#guard(() => this.#server?.runIteration());
    }
    for (const { to, lane, frame } of this.#outbox.splice(0)) {
      work.sent(frame, this.#led);
      this.#atRoundEnd(() => this.#send(to, lane, frame));
    }
    this.counts.rounds += 1;
  }

  #atRoundEnd(leave: () => void): void {
    if (this.#threads === null) leave();
    else this.#threads.atRoundEnd(leave);
  }

  #scheduleDisk(kind: 'write' | 'sync' | 'remove', bytes: number, done: () => void): void {
    const { model } = this.#options;
    if (model === null) {
      const baseUs = kind === 'sync' ? SYNC_US : WRITE_US;
      this.#later(baseUs * this.diskSlowness, this.#labels.disk, done);
      return;
    }
    const { disk } = model.costs;
    const at = this.#diskTimes.next() / 0x1_0000_0000;
    const baseUs =
      kind === 'sync'
        ? quantile(disk.syncUs, at, 'linear')
        : quantile(disk.writeUs, at, 'linear') + (bytes / 1_024) * disk.writeKibUs;
    const us = baseUs * this.diskSlowness;
    if (model.sharedDisk === null) {
      this.#later(us, this.#labels.disk, () => this.#input(done));
      return;
    }
    const process = this.#process;
    model.sharedDisk.run(
      this.#labels.disk,
      () => us,
      () => {
        if (process === this.#process) this.#input(done);
      },
    );
  }

  #enqueue(to: ServerId, message: PeerMessage): void {
    const lane = laneOf(message);
    const open = this.#outbox.find((frame) => frame.to === to && frame.lane === lane);
    if (open === undefined) this.#outbox.push({ to, lane, frame: [message] });
    else open.frame.push(message);
  }

  #tick(): void {
    this.#later(this.#clock.realUs(this.#options.server.tickMs * 1_000), this.#labels.tick, () => {
      this.counts.ticks += 1;
      this.#ticksSkipped = Math.min(this.#ticksSkipped + 1, TICKS_AT_ONCE_MAX);
      this.#archive();
      if (this.counts.ticks % HISTORIES_TICKS === 0) this.#saveHistories();
      if (this.checksBooks) this.#checkBooks();
      const threads = this.#threads;
      if (this.#server?.isTickDue === true) {
        if (threads !== null) threads.tick(() => this.#tickOn(threads));
        else {
          this.#guard(() => {
            this.#server?.tick();
            this.#iterate();
          });
        }
      }
      this.#tick();
    });
  }

  /** Advances the deletion of archived rows. Each replica has its own random pace. */
  #archive(): void {
    for (const [unit, books] of this.#books) {
      if (!books.isArchiving) continue;
      const pace = new Random(this.#options.seed, `server ${this.id} deletes unit ${unit}`);
      if (this.counts.ticks % ARCHIVE_TICKS[pace.below(ARCHIVE_TICKS.length)]! === 0)
        books.archive(ARCHIVE_STEPS);
    }
  }

  #checkBooks(): void {
    const begins = this.counts.ticks % Math.ceil(CHECK_MS / this.#options.server.tickMs) === 0;
    for (const { unit } of this.#server?.units ?? []) this.#books.get(unit)!.check(begins);
  }

  #tickOn({ work }: SimThreads): void {
    work.tickUnits += this.#ticksSkipped * (this.#server?.units.length ?? 0);
    this.#ticksSkipped = 0;
    this.#server?.tick();
    this.#wake();
  }

  #fatal(error: Error): void {
    this.#server?.stop();
    this.#later(0, this.#labels.fatal, () => this.#options.fatal(this.id, error));
  }

  /**
   * Runs server code, and treats a `LogError` (failed or corrupt log) as fatal, as production does.
   */
  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      this.#fatal(error);
    }
  }

  /** Passes an input to the main thread: at once, or when it is neither paused nor busy. */
  #input(run: () => void): void {
    this.#whenResumed(() => {
      if (this.#threads === null) this.#guard(run);
      else this.#threads.push(run);
    });
  }

  /**
   * Schedules `run` for the current process. It waits while that is paused, and is dropped if it
   * has ended.
   */
  #later(delayUs: number, label: number, run: () => void): void {
    const process = this.#process;
    this.#options.scheduler.after(delayUs, label, () => {
      if (process === this.#process) this.#whenResumed(run);
    });
  }

  /**
   * Calls `run` with the server, as for input from a connection: it waits while the process is
   * paused, and is dropped if there is none.
   */
  whenResumed(run: (server: Server) => void): void {
    const running = this.#server;
    if (running !== null) this.#whenResumed(() => run(running));
  }

  /** A number that identifies the current process. It changes at every start and exit. */
  get epoch(): number {
    return this.#process;
  }

  /**
   * Calls `run` now or, if the process is paused, when it resumes, provided that it is still alive.
   */
  #whenResumed(run: () => void): void {
    if (this.#held === null) {
      run();
      return;
    }
    const process = this.#process;
    // A pause has no effect on a dead process, so don't count it.
    if (this.server !== null) this.counts.held += 1;
    this.#held.push(() => {
      if (process === this.#process) run();
    });
  }

  #openBooks(unit: number): SimulatedBooks {
    let books = this.#books.get(unit);
    if (books === undefined) {
      const schedule = (bytes: number, done: () => void) => {
        this.counts.commits += 1;
        const us = (BOOKS_US + Math.ceil(bytes / BOOKS_BYTES_PER_US)) * this.booksSlowness;
        if (this.#threads === null) this.#later(us, mix(this.#labels.books, unit), done);
        else this.#threads.commit(bytes, done);
      };
      books = new SimulatedBooks(unit, schedule, this.#options.books);
      this.#books.set(unit, books);
    }
    return books;
  }
}
