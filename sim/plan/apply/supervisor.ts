import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import { isReleaseTooOld } from '../../../server/core/release.ts';
import type { Host } from '../../world/host.ts';
import type { World } from '../../world/world.ts';
import type { BooksInFlight } from '../faults.ts';
import type { ActiveFault } from './active.ts';
import { Replacements } from './replacements.ts';

/** Delay after which the supervisor restarts a process that exited on its own. */
const SUPERVISOR_US = 1_000_000;
/** The kinds of faults that keep a server down while they are active. */
const DOWN: readonly string[] = ['crash', 'stop', 'wipe', 'upgrade', 'downgrade'];
/** The kinds of faults that may make a process exit. If it does, it stays down until they end. */
const FATAL: readonly string[] = ['failed sync', 'full disk'];

/**
 * Time limit for handing over leadership in a graceful stop, as for a real server after SIGTERM.
 */
const HAND_OVER_US_MAX = 1_000_000;
/** Time limit for answering the requests in flight in a graceful stop. */
const ANSWER_US_MAX = 300_000;
/** Time limit, in a graceful stop, for writing applied changes from memory to SQLite. */
const WRITE_BACK_US_MAX = 3_000_000;
const POLL_US = 10_000;

/**
 * Crashes and stops simulated server processes, and restarts them once no fault keeps them down.
 */
export class Supervisor {
  readonly #world: World;
  readonly replacements: Replacements;
  /** Called just before a server's process is restarted. */
  onRestart: (server: ServerId) => void = () => {};
  #active: readonly ActiveFault[] = [];
  /** Earliest restart time of each process that has exited on its own. */
  readonly #endedUntilUs = new Map<ServerId, number>();
  readonly #stopping = new Set<ServerId>();
  /** Servers with a damaged disk. Any of their processes may find the corruption and exit. */
  readonly #damaged = new Set<ServerId>();
  /**
   * Damaged servers that operators may replace. Any other server that can't repair itself fails the
   * run.
   */
  readonly #replaceable = new Set<ServerId>();
  readonly #keptDown = new Set<ServerId>();
  readonly #wiped = new Set<ServerId>();

  constructor(world: World) {
    this.#world = world;
    this.replacements = new Replacements(world);
    world.onEnded = (server) => this.#ended(server);
    const { onRejected } = world;
    world.onRejected = (server) => {
      if (!this.#replaceable.has(server)) onRejected(server);
      this.replacements.replace(server);
    };
  }

  /** Cuts the power of all `servers` at once. Returns the number of processes that this ended. */
  crash(servers: readonly ServerId[], books: BooksInFlight): number {
    const running = servers.filter((id) => this.#world.host(id).isRunning);
    for (const id of running) this.#world.kill(id, books);
    return running.length;
  }

  /**
   * Cuts the power of all `servers`, and erases their disks. Returns the number of processes ended.
   */
  wipe(servers: readonly ServerId[]): number {
    const ended = this.crash(servers, 'lost');
    for (const id of servers) {
      const host = this.#world.host(id);
      host.loseLog();
      host.loseBooks();
      this.#wiped.add(id);
    }
    return ended;
  }

  /**
   * Stops servers gracefully, as after SIGTERM. Calls `ended` for each one that completes its stop.
   */
  stop(servers: readonly ServerId[], ended: () => void): void {
    for (const id of servers) {
      const host = this.#world.host(id);
      if (this.#stopping.has(id) || host.server === null) continue;
      this.#stopping.add(id);
      stopGracefully(this.#world, host, () => {
        ended();
        this.startAll(this.#active);
      });
    }
  }

  /** Prevents the server from being restarted until `letStart`. */
  keepDown(id: ServerId): void {
    this.#keptDown.add(id);
  }

  letStart(id: ServerId): void {
    this.#keptDown.delete(id);
    this.startAll(this.#active);
  }

  /**
   * Records that a server's disk was damaged, so that its process may exit without failing the run.
   */
  damaged(id: ServerId, isReplaceable = true): void {
    if (isReplaceable) this.#replaceable.add(id);
    this.#damaged.add(id);
    this.#world.mayFail(id);
  }

  /**
   * Starts every stopped server that no fault keeps down. One whose disk is lost is replaced
   * instead.
   */
  startAll(active: readonly ActiveFault[]): void {
    this.#active = active;
    for (const { id, isRunning } of [...this.#world.members, ...this.#world.former]) {
      if (isRunning) continue;
      this.#stopping.delete(id);
      if (this.#isHeldDown(id)) continue;
      this.#endedUntilUs.delete(id);
      if (this.#wiped.has(id) || !this.#start(id)) this.replacements.replace(id);
    }
  }

  /**
   * Tries to restart a server. Returns false if its disk is so damaged that it must be replaced.
   */
  #start(id: ServerId): boolean {
    this.onRestart(id);
    try {
      this.#world.restart(id);
    } catch (error) {
      if (isReleaseTooOld(error)) {
        this.#ended(id);
        return true;
      }
      if (!(error instanceof EvenkeelError) || !this.#replaceable.has(id)) throw error;
      return false;
    }
    if (this.#damaged.has(id)) this.#world.mayFail(id);
    return true;
  }

  #isHeldDown(id: ServerId): boolean {
    const at = (kinds: readonly string[]) =>
      this.#active.some(({ what, servers }) => kinds.includes(what.kind) && servers.includes(id));
    if (this.#active.some(({ isRestoring, servers }) => isRestoring && servers.includes(id)))
      return true;
    if (at(DOWN) || this.#keptDown.has(id) || this.replacements.isLost(id)) return true;
    const untilUs = this.#endedUntilUs.get(id);
    if (untilUs === undefined) return false;
    return at(FATAL) || this.#world.scheduler.nowUs < untilUs;
  }

  #ended(id: ServerId): void {
    const { scheduler } = this.#world;
    this.#endedUntilUs.set(id, scheduler.nowUs + SUPERVISOR_US);
    scheduler.after(SUPERVISOR_US, `supervisor of ${id}`, () => this.startAll(this.#active));
  }
}

/**
 * Stops a server as after SIGTERM: it hands over leadership, answers the requests in flight, closes
 * its connections, writes its applied changes to SQLite and exits. `ended` is not called if the
 * process dies first.
 */
function stopGracefully(world: World, host: Host, ended: () => void): void {
  const { server, epoch } = host;
  const { scheduler } = world;
  if (server === null) return;
  const poll = (usMax: number, isDone: () => boolean, next: () => void): void => {
    const check = (leftUs: number) => {
      if (host.epoch !== epoch) return;
      // A paused process handles the signal only when it resumes.
      if (host.isPaused) scheduler.after(POLL_US, `stop of ${host.id} waits`, () => check(leftUs));
      else if (isDone() || leftUs <= 0) next();
      else scheduler.after(POLL_US, `stop of ${host.id}`, () => check(leftUs - POLL_US));
    };
    check(usMax);
  };
  const end = () => {
    host.exit();
    ended();
  };
  const write = () => {
    server.stop();
    poll(Number.POSITIVE_INFINITY, () => host.isIdle, end);
  };
  const writeBack = () => {
    world.disconnect(host.id);
    poll(WRITE_BACK_US_MAX, () => server.writeBackAll(), write);
  };
  const answer = () => poll(ANSWER_US_MAX, () => server.load.requests === 0, writeBack);
  poll(HAND_OVER_US_MAX, () => server.handOver(), answer);
}
