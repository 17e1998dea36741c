import type { Entry, ServerId } from '../../consensus/types.ts';
import type { Results } from '../../ledger/machine/machine.ts';
import type { ArbiterHost, ArbiterRecord, Bucket } from '../../server/core/arbiter/records.ts';
import type { Books } from '../../server/core/books/books.ts';
import { AdmissionQueues } from '../../server/core/gateway/admission-queues.ts';
import type { Gateway } from '../../server/core/gateway/api.ts';
import { LATE_LOOK_MS } from '../../server/core/limits.ts';
import { LOG_FORMAT_VERSION, Log, LogError } from '../../server/core/log/log.ts';
import { messageProblem } from '../../server/core/peers/message-problem.ts';
import { type Lane, laneOf, type PeerMessage } from '../../server/core/peers/messages.ts';
import type { Promotability } from '../../server/core/promotion/hold.ts';
import type { Release } from '../../server/core/release.ts';
import { Server, type ServerOptions } from '../../server/core/server/server.ts';
import type { Topology } from '../../server/core/topology.ts';
import { SimulatedBooks, type SimulatedBooksOptions } from '../books/books.ts';
import { quantile } from '../report/quantile.ts';
import type { Cores } from './cores.ts';
import type { Costs } from './costs.ts';
import { SimDisk } from './disk.ts';
import type { Choose } from './disk-file.ts';
import { HostClock } from './host-clock.ts';
import { Random } from './random.ts';
import { hashOf, mix } from './run-hash.ts';
import type { Scheduler } from './scheduler.ts';
import { type Caller, ServedGateway } from './served-gateway.ts';
import { StreamReader } from './stream-reader.ts';
import { Threads } from './threads.ts';
import type { LedEntries, Work } from './work.ts';

/** Operations take these times while no costs are modelled. */
const WRITE_US = 30;
const SYNC_US = 200;
const BOOKS_US = 2_000;
const BOOKS_BYTES_PER_US = 160;
/** Books do so many steps of archiving once in so many ticks. */
const ARCHIVE_STEPS = 16;
/** A check of each unit's books begins at this interval. */
const CHECK_MS = 1_500;
const ARCHIVE_TICKS = [1, 3, 10, 25];
/** A server makes up for no more ticks than lie between two heartbeats. */
const TICKS_AT_ONCE_MAX = 10;
/** Simulated wall clocks start at 2026-01-01T00:00:00Z, ns. */
export const WALL_START_NS = 1_767_225_600_000_000_000n;

export interface HostOptions {
  readonly scheduler: Scheduler;
  readonly seed: number;
  readonly server: ServerOptions;
  /** Null means that CPU is free, and that all that comes in is a turn of its own. */
  readonly busy: Busy | null;
  readonly books: SimulatedBooksOptions;
  readonly bucket: Bucket;
  /** The server has read of a promotion in the bucket. The call is an event of its own. */
  promoted(record: ArbiterRecord): void;
  /** The server has said this to a peer on a lane in one turn. */
  send(from: ServerId, to: ServerId, lane: Lane, frame: readonly PeerMessage[]): void;
  log(server: ServerId, level: string, text: string): void;
  /** A unit of the server has applied an entry, as Environment tells. */
  readonly applied?: (
    server: ServerId,
    unit: number,
    entry: Entry,
    results: Results | null,
  ) => void;
  /** The server has removed the books of a unit that has left it. */
  readonly deleted?: (unit: number) => void;
  /** The server asks for the end of its process. The call is an event of its own. */
  fatal(server: ServerId, error: Error): void;
}

/** A host with costs is busy while it works. */
export interface Busy {
  readonly costs: Costs;
  /** The host's threads run on these cores. */
  readonly cores: Cores;
  /**
   * A shared disk has room for one operation at a time. Null means that the host has a disk of its
   * own.
   */
  readonly sharedDisk: Cores | null;
}

type What = 'tick' | 'turn' | 'disk' | 'books' | 'doors' | 'fatal';

/** Counts tell what happened on a machine so far, and so whether a fault has met anything. */
export interface HostCounts {
  /** Events waited for a process that stood still. */
  held: number;
  /** Attempts to connect got no answer. */
  swallowed: number;
  /** The storage thread was given so many commits. */
  commits: number;
  wallReads: number;
  ticks: number;
  /** Rounds of the logic thread took their time. */
  rounds: number;
}

/**
 * A simulated server runs on this machine, whose disk and books outlive the process. Nothing of the
 * server is replaced: it is called as by server/node, from simulated events.
 */
export class Host {
  readonly id: ServerId;
  readonly zone: string;
  #options: HostOptions;
  readonly disk: SimDisk;
  readonly #books = new Map<number, SimulatedBooks>();
  /** Processes are counted, so that events of an ended one do nothing. */
  #process = 0;
  #server: Server | null = null;
  /** The process has doors once a client has come. */
  #doors: AdmissionQueues | null = null;
  /** Clients' streams have readers by their connection. */
  readonly #readers = new Map<string, StreamReader>();
  /** The process has closed its connections, and comes to its end. */
  #isLeaving = false;
  /**
   * The server has said this since the last turn, by peer and lane in the order of the first
   * message of each.
   */
  #outbox: { to: ServerId; lane: Lane; frame: PeerMessage[] }[] = [];
  /** A turn is on its way. */
  #awake = false;
  /** The next tick of the server makes up for these. */
  #ticksSlept = 0;
  readonly #whats: Readonly<Record<What, number>>;
  /** Null means that there is no process, or that CPU is free. */
  #threads: Threads | null = null;
  readonly #led: LedEntries = new Map();
  readonly #diskTimes: Random;
  /** All that the processor does takes this many times longer than usual. */
  cpuSlowness = 1;
  /** Each disk operation takes this many times longer than usual. */
  diskSlowness = 1;
  /** Each commit of the books takes this many times longer than usual. */
  booksSlowness = 1;
  /** Checks take much of a run's time, so only a server with damaged books makes them. */
  checksBooks = false;
  /** The wall clock is off by so much. */
  clockOffsetMs = 0;
  /** An attempt to connect gets no answer, not even a refusal. */
  swallowsConnections = false;
  /** The next process will be of this release. */
  release: Release;
  /** The last process showed this when others last saw it. */
  lastShown: Promotability | null = null;
  readonly #clock: HostClock;
  readonly counts: HostCounts = {
    held: 0,
    swallowed: 0,
    commits: 0,
    wallReads: 0,
    ticks: 0,
    rounds: 0,
  };
  /**
   * A process stands still as after SIGSTOP, and all that happens to it waits here, in order. Null
   * means that it runs.
   */
  #held: (() => void)[] | null = null;

  constructor(options: HostOptions) {
    this.#options = options;
    this.id = options.server.self;
    this.zone = options.server.zone;
    this.release = options.server.release;
    this.#clock = new HostClock(options.scheduler);
    const what = (of: What) => hashOf(`server ${this.id} ${of}`);
    this.#whats = {
      tick: what('tick'),
      turn: what('turn'),
      disk: what('disk'),
      books: what('books'),
      doors: what('doors'),
      fatal: what('fatal'),
    };
    this.#diskTimes = new Random(options.seed, `disk times of server ${this.id}`);
    this.disk = new SimDisk((kind, bytes, done) => {
      if (kind === 'sync' && this.#threads !== null) this.#threads.work.flushes += 1;
      this.#atRoundEnd(() => this.#diskDoes(kind, bytes, () => this.#guard(done)));
    });
  }

  /** Others can reach this process. Null means that there is none. */
  get server(): Server | null {
    return this.#isLeaving ? null : this.#server;
  }

  /** A running process need not be reachable. */
  get isRunning(): boolean {
    return this.#server !== null;
  }

  /** The process closes its connections, so that what it still does it does for itself. */
  disconnect(): void {
    this.lastShown = this.#server?.promotability ?? null;
    this.#isLeaving = true;
  }

  get books(): ReadonlyMap<number, SimulatedBooks> {
    return this.#books;
  }

  start(): void {
    if (this.#server !== null) throw new Error(`server ${this.id} is running`);
    this.#process += 1;
    this.#isLeaving = false;
    this.#awake = false;
    this.#outbox = [];
    this.#threads = this.#startThreads();
    // The machine stands still, whichever process it has.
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
          const us = this.#clock.wallUs + this.clockOffsetMs * 1_000;
          return WALL_START_NS + BigInt(Math.round(us)) * 1_000n;
        },
      },
      random: () => random.next(),
      randomWords: (length) => Uint32Array.from({ length }, () => random.next()),
      epoch: this.#process,
      openBooks: (unit) => this.#openBooks(unit),
      hasBooks: (unit) => this.#books.has(unit),
      removeBooks: (unit, done) =>
        this.#later(BOOKS_US * this.booksSlowness, mix(this.#whats.books, unit), () => {
          this.#books.get(unit)?.remove();
          this.#books.delete(unit);
          this.#options.deleted?.(unit);
          done(null);
        }),
      send: (to, message) => this.#say(to, message),
      wake: () => this.#wake(),
      log: (level, text) => this.#options.log(this.id, level, text),
      ...(applied && { applied: (unit, entry, results) => applied(this.id, unit, entry, results) }),
      fatal: (error) => this.#fatal(error),
      arbiter: this.#arbiter(),
    });
    this.#tick();
  }

  /** The bucket's answers are inputs of the process that has asked. */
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
      promoted: (record) => this.#later(0, this.#whats.fatal, () => this.#options.promoted(record)),
    };
  }

  /**
   * The process ends as by kill -9 with a power cut, so that what was not synced may be lost or
   * torn. A commit of the books that was under way is lost, or kept though nobody was told. What
   * the disk keeps is drawn, unless said.
   */
  kill(booksInFlight: 'lost' | 'kept' = 'lost', choose?: Choose): void {
    if (this.#server === null) throw new Error(`server ${this.id} is not running`);
    this.#server.stop();
    this.#processEnded();
    const random = new Random(this.#options.seed, `server ${this.id} crash ${this.#process}`);
    this.disk.cutPower(choose ?? ((options) => random.below(options)));
    for (const books of this.#books.values()) books.crash(booksInFlight);
  }

  /**
   * The process dies alone, so what it had written reads back, whether a sync has brought it to the
   * disk or not.
   */
  die(): void {
    if (this.#server === null) throw new Error(`server ${this.id} is not running`);
    this.#server.stop();
    this.#processEnded();
    const random = new Random(this.#options.seed, `server ${this.id} death ${this.#process}`);
    this.disk.kill(() => random.next());
    for (const books of this.#books.values()) books.kill();
  }

  /** The process ends in order, with nothing under way. */
  exit(): void {
    if (!this.isIdle) throw new Error(`server ${this.id} still has work under way`);
    this.#server?.stop();
    this.#processEnded();
    for (const books of this.#books.values()) books.crash('kept');
  }

  #processEnded(): void {
    // A small limit of memory may let folds go even in the last moments of an orderly stop.
    if (!this.#isLeaving || this.#options.server.holdLimits !== undefined)
      this.lastShown = this.#server?.promotability ?? null;
    this.#server = null;
    this.#doors = null;
    this.#readers.clear();
    this.#process += 1;
    this.#threads?.stop();
    this.#threads = null;
  }

  /** Neither the disk nor the books of an idle machine have anything under way. */
  get isIdle(): boolean {
    const committing = [...this.#books.values()].some((books) => books.isCommitting);
    return this.disk.doing === 'idle' && !committing;
  }

  /** A logic thread that is at work may hold frames that have arrived, or are yet to leave. */
  get isAtWork(): boolean {
    return this.#threads?.isLogicIdle === false;
  }

  /** Somebody removes the files of the books while the server is down. */
  loseBooks(): void {
    for (const books of this.#books.values()) books.remove();
    this.#books.clear();
  }

  /** Somebody removes the files of the log while the server is down. */
  loseLog(): void {
    this.disk.removeAll();
  }

  /**
   * Somebody copies the files of the log while the server is down, and the result puts the copy
   * back.
   */
  copyLog(): () => void {
    const copy = this.disk.fork(() => {});
    return () => this.disk.putBack(copy);
  }

  /** Reads the log back from a copy of the disk, as a process would that started now. */
  readLog(): Log {
    return this.#openLog(this.disk.fork(() => {}));
  }

  /** The server is down. It becomes the only founder of another cluster, with the log that `fill` writes. */
  refound(clusterId: string, topology: Topology, fill: (log: Log) => void): void {
    const server = { ...this.#options.server, clusterId, topology, founders: [this.id] };
    this.#options = { ...this.#options, server };
    // The command syncs the books before it writes the log, so no power cut takes their commits back.
    for (const books of this.#books.values()) books.crash('kept');
    const steps: (() => void)[] = [];
    const disk = new SimDisk((_kind, _bytes, done) => steps.push(done));
    const log = this.#openLog(disk);
    fill(log);
    log.flush((error) => {
      if (error !== null) throw error;
    });
    for (const step of steps) step();
    this.disk.putBack(disk);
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

  neverFails(): void {
    this.disk.failSyncs(0);
  }

  /** The next sync of the log fails, so that the server must end. */
  failNextSync(): void {
    this.disk.failSyncs(1);
  }

  get isPaused(): boolean {
    return this.#held !== null;
  }

  /** The process stands still, as after SIGSTOP, until `resume`. */
  pause(): void {
    this.#held ??= [];
    this.#threads?.hold();
  }

  /** All that has come due meanwhile happens at once, in order. */
  resume(): void {
    const held = this.#held;
    this.#held = null;
    for (const run of held ?? []) this.#whenAwake(run);
    this.#threads?.release();
  }

  pauseFor(us: number): void {
    this.pause();
    this.#options.scheduler.after(us, `server ${this.id} on`, () => this.resume());
  }

  get driftPpm(): number {
    return this.#clock.driftPpm;
  }

  /** The server's clocks, and so its ticks, go so much faster than they should from now on. */
  drift(ppm: number): void {
    this.#clock.drift(ppm);
  }

  receive(from: ServerId, frame: readonly PeerMessage[]): void {
    const running = this.#server;
    if (running === null) return;
    this.#input(() => {
      let needsTurn = false;
      for (const message of frame) {
        const problem = messageProblem(message);
        if (problem !== null) throw new Error(`server ${from} says what no peer takes: ${problem}`);
        needsTurn = running.receive(from, message) || needsTurn;
      }
      this.#threads?.work.received(frame);
      if (!needsTurn) return;
      if (this.#threads === null) this.#turn();
      else this.#wake();
    });
  }

  /**
   * What clients have sent is read when the process moves, and has the time for it. Without a
   * `caller` it need not wait for its turn.
   */
  serve(read: (gateway: Gateway) => void, caller: Caller | null = null): void {
    const running = this.#server;
    if (running === null) return;
    const isFree = this.#threads === null && caller === null;
    this.#input(() => read(isFree ? running.gateway : this.#served(running, caller)));
  }

  #served({ gateway }: Server, caller: Caller | null): Gateway {
    this.#doors ??= this.#openDoors(gateway);
    return new ServedGateway({
      gateway,
      queues: this.#doors,
      caller,
      reader: caller?.isStream === true ? this.#readerOf(caller.peer, this.#doors) : null,
      asked: (events) => {
        if (this.#threads === null) return;
        this.#threads.work.requests += 1;
        this.#threads.work.requestTransfers += events;
      },
      leave: (answer) => this.#atRoundEnd(answer),
    });
  }

  #readerOf(peer: string, { writes }: AdmissionQueues): StreamReader {
    let reader = this.#readers.get(peer);
    if (reader === undefined) {
      reader = new StreamReader(peer, writes, (run) =>
        this.#later(0, this.#whats.doors, () => this.#input(run)),
      );
      this.#readers.set(peer, reader);
    }
    return reader;
  }

  #openDoors(gateway: Gateway): AdmissionQueues {
    const queues = new AdmissionQueues(gateway, () => this.#clock.monotonicUs / 1_000);
    const look = () =>
      this.#later(LATE_LOOK_MS * 1_000, this.#whats.doors, () => {
        this.#input(() => queues.step());
        look();
      });
    look();
    return queues;
  }

  /**
   * A server that is cut off from its units tells its clients so, as server/node does every 100 ms.
   */
  sendClientsAwayIfCutOff(): void {
    this.#whenAwake(() =>
      this.#guard(() => {
        this.#server?.sendClientsAwayIfCutOff();
        this.#turn();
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
    if (this.#awake) return;
    this.#awake = true;
    if (this.#threads === null) {
      this.#later(0, this.#whats.turn, () => {
        this.#awake = false;
        this.#guard(() => this.#turn());
      });
    } else this.#threads.wake();
  }

  #turn(): void {
    this.#server?.turn();
    const frames = this.#outbox;
    this.#outbox = [];
    for (const { to, lane, frame } of frames) this.#send(to, lane, frame);
  }

  #send(to: ServerId, lane: Lane, frame: readonly PeerMessage[]): void {
    if (!this.#isLeaving) this.#options.send(this.id, to, lane, frame);
  }

  #startThreads(): Threads | null {
    const { busy } = this.#options;
    if (busy === null) return null;
    return new Threads({
      costs: busy.costs,
      cores: busy.cores,
      whats: this.#whats,
      slowness: this,
      round: (inputs, work) => this.#round(inputs, work),
      roundEnded: () => {
        if (this.#awake) this.#threads?.wake();
      },
      committed: (done) => this.#input(done),
    });
  }

  #round(inputs: readonly (() => void)[], work: Work): void {
    for (const input of inputs) this.#guard(input);
    if (this.#awake) {
      this.#awake = false;
      work.turns += 1;
      this.#guard(() => this.#server?.turn());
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

  #diskDoes(kind: 'write' | 'sync' | 'remove', bytes: number, done: () => void): void {
    const { busy } = this.#options;
    if (busy === null) {
      const usualUs = kind === 'sync' ? SYNC_US : WRITE_US;
      this.#later(usualUs * this.diskSlowness, this.#whats.disk, done);
      return;
    }
    const { disk } = busy.costs;
    const at = this.#diskTimes.next() / 0x1_0000_0000;
    const usualUs =
      kind === 'sync'
        ? quantile(disk.syncUs, at, 'linear')
        : quantile(disk.writeUs, at, 'linear') + (bytes / 1_024) * disk.writeKibUs;
    const us = usualUs * this.diskSlowness;
    if (busy.sharedDisk === null) {
      this.#later(us, this.#whats.disk, () => this.#input(done));
      return;
    }
    const process = this.#process;
    busy.sharedDisk.run(
      this.#whats.disk,
      () => us,
      () => {
        if (process === this.#process) this.#input(done);
      },
    );
  }

  #say(to: ServerId, message: PeerMessage): void {
    const lane = laneOf(message);
    const open = this.#outbox.find((frame) => frame.to === to && frame.lane === lane);
    if (open === undefined) this.#outbox.push({ to, lane, frame: [message] });
    else open.frame.push(message);
  }

  #tick(): void {
    this.#later(this.#clock.realUs(this.#options.server.tickMs * 1_000), this.#whats.tick, () => {
      this.counts.ticks += 1;
      this.#ticksSlept = Math.min(this.#ticksSlept + 1, TICKS_AT_ONCE_MAX);
      this.#archive();
      if (this.checksBooks) this.#checkBooks();
      const threads = this.#threads;
      if (this.#server?.isTickDue === true) {
        if (threads !== null) threads.tick(() => this.#tickOn(threads));
        else {
          this.#guard(() => {
            this.#server?.tick();
            this.#turn();
          });
        }
      }
      this.#tick();
    });
  }

  /** Each replica deletes at a pace of its own. */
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

  #tickOn({ work }: Threads): void {
    work.tickUnits += this.#ticksSlept * (this.#server?.units.length ?? 0);
    this.#ticksSlept = 0;
    this.#server?.tick();
    this.#wake();
  }

  #fatal(error: Error): void {
    this.#server?.stop();
    this.#later(0, this.#whats.fatal, () => this.#options.fatal(this.id, error));
  }

  /** A log that has failed, or meets damage, throws, which ends the process in production too. */
  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      this.#fatal(error);
    }
  }

  /** The logic thread takes the input at once, or when it has the time. */
  #input(run: () => void): void {
    this.#whenAwake(() => {
      if (this.#threads === null) this.#guard(run);
      else this.#threads.push(run);
    });
  }

  /** Nothing runs if the process has ended by then. */
  #later(delayUs: number, what: number, run: () => void): void {
    const process = this.#process;
    this.#options.scheduler.after(delayUs, what, () => {
      if (process === this.#process) this.#whenAwake(run);
    });
  }

  /**
   * What comes over a connection waits for a process that stands still, and is lost if there is
   * none.
   */
  whenAwake(run: (server: Server) => void): void {
    const running = this.#server;
    if (running !== null) this.#whenAwake(() => run(running));
  }

  /** Each process has an epoch of its own. */
  get epoch(): number {
    return this.#process;
  }

  /** A process that stands still does this when it goes on, if it lives then. */
  #whenAwake(run: () => void): void {
    if (this.#held === null) {
      run();
      return;
    }
    const process = this.#process;
    // A pause does nothing to a process that is dead.
    if (this.server !== null) this.counts.held += 1;
    this.#held.push(() => {
      if (process === this.#process) run();
    });
  }

  #openBooks(unit: number): Books {
    let books = this.#books.get(unit);
    if (books === undefined) {
      const schedule = (bytes: number, done: () => void) => {
        this.counts.commits += 1;
        const us = (BOOKS_US + Math.ceil(bytes / BOOKS_BYTES_PER_US)) * this.booksSlowness;
        if (this.#threads === null) this.#later(us, mix(this.#whats.books, unit), done);
        else this.#threads.commit(bytes, done);
      };
      books = new SimulatedBooks(unit, schedule, this.#options.books);
      this.#books.set(unit, books);
    }
    return books;
  }
}
