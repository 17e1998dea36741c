import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import { isReleaseTooOld } from '../../../server/core/release.ts';
import type { Host } from '../../world/host.ts';
import type { World } from '../../world/world.ts';
import type { BooksInFlight } from '../faults.ts';
import type { ActiveFault } from './active.ts';
import { Replacements } from './replacements.ts';

/** A supervisor starts a process that ended by itself so much later. */
const SUPERVISOR_US = 1_000_000;
/** A server is down while such a fault is at it. */
const DOWN: readonly string[] = ['crash', 'stop', 'wipe', 'upgrade', 'downgrade'];
/** A process may end itself by these faults, and then stays down until they are over. */
const FATAL: readonly string[] = ['failed sync', 'full disk'];

/** Each step of a stop may take as long as in server/node after SIGTERM. */
const HAND_OVER_US_MAX = 1_000_000;
const ANSWER_US_MAX = 300_000;
const WRITE_BACK_US_MAX = 3_000_000;
const POLL_US = 10_000;

/** Ends processes, and starts them again once no fault keeps them down. */
export class Processes {
  readonly #world: World;
  readonly replacements: Replacements;
  #active: readonly ActiveFault[] = [];
  /** Processes that ended themselves are started again at these times. */
  readonly #endedUntilUs = new Map<ServerId, number>();
  readonly #stopping = new Set<ServerId>();
  /** Any process on a damaged disk may find the damage, and end. */
  readonly #damaged = new Set<ServerId>();
  /** Operators may replace these. Any other server that does not mend itself fails the run. */
  readonly #replaceable = new Set<ServerId>();
  readonly #keptDown = new Set<ServerId>();
  readonly #wiped = new Set<ServerId>();

  constructor(world: World) {
    this.#world = world;
    this.replacements = new Replacements(world);
    world.onEnded = (server) => this.#ended(server);
    const { onDisowned } = world;
    world.onDisowned = (server) => {
      if (!this.#replaceable.has(server)) onDisowned(server);
      this.replacements.replace(server);
    };
  }

  /** The power goes at all servers at once. Tells how many processes that has ended. */
  crash(servers: readonly ServerId[], books: BooksInFlight): number {
    const running = servers.filter((id) => this.#world.host(id).isRunning);
    for (const id of running) this.#world.kill(id, books);
    return running.length;
  }

  /** The power goes at all servers at once, and nothing is left on their disks. */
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

  /** Servers stop in order, as after SIGTERM. `ended` is told of each that came to its end. */
  stop(servers: readonly ServerId[], ended: () => void): void {
    for (const id of servers) {
      const host = this.#world.host(id);
      if (this.#stopping.has(id) || host.server === null) continue;
      this.#stopping.add(id);
      stopOrderly(this.#world, host, () => {
        ended();
        this.startAll(this.#active);
      });
    }
  }

  /** Nothing starts the server until `letStart`. */
  keepDown(id: ServerId): void {
    this.#keptDown.add(id);
  }

  letStart(id: ServerId): void {
    this.#keptDown.delete(id);
    this.startAll(this.#active);
  }

  damaged(id: ServerId, isReplaceable = true): void {
    if (isReplaceable) this.#replaceable.add(id);
    this.#damaged.add(id);
    this.#world.mayFail(id);
  }

  /** Starts every server that no fault keeps down. */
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

  /** False means that nothing tells what the server had promised, so that it can't start. */
  #start(id: ServerId): boolean {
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
 * A server gives away what it leads, answers what it was asked, closes its connections and fills
 * the books before it ends. `ended` is not called if it dies before.
 */
function stopOrderly(world: World, host: Host, ended: () => void): void {
  const { server, epoch } = host;
  const { scheduler } = world;
  if (server === null) return;
  const poll = (usMax: number, isDone: () => boolean, next: () => void): void => {
    const look = (leftUs: number) => {
      if (host.epoch !== epoch) return;
      // A process that stands still gets the signal when it goes on.
      if (host.isPaused) scheduler.after(POLL_US, `stop of ${host.id} waits`, () => look(leftUs));
      else if (isDone() || leftUs <= 0) next();
      else scheduler.after(POLL_US, `stop of ${host.id}`, () => look(leftUs - POLL_US));
    };
    look(usMax);
  };
  const end = () => {
    host.exit();
    ended();
  };
  const write = () => {
    server.stop();
    poll(Number.POSITIVE_INFINITY, () => host.isIdle, end);
  };
  const writeBatch = () => {
    world.disconnect(host.id);
    poll(WRITE_BACK_US_MAX, () => server.writeBackAll(), write);
  };
  const answer = () => poll(ANSWER_US_MAX, () => server.load.requests === 0, writeBatch);
  poll(HAND_OVER_US_MAX, () => server.handOver(), answer);
}
