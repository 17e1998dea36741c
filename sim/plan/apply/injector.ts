import type { ServerId } from '../../../consensus/types.ts';
import { RELEASE, type Release } from '../../../server/core/release.ts';
import { sum } from '../../sum.ts';
import type { Host } from '../../world/host.ts';
import { Random } from '../../world/random.ts';
import { OLDER_RELEASE } from '../../world/releases.ts';
import type { World } from '../../world/world.ts';
import { type Fault, isAdminOp, needsArbiter } from '../faults.ts';
import type { FaultRecord, TimedFault } from '../plan.ts';
import {
  faultLinks,
  type ServerLink,
  serversOf,
  type TargetCluster,
  unitsLedBy,
} from '../targets.ts';
import { faultText } from '../text.ts';
import { type ActiveFault, activeAt } from './active.ts';
import { AdminOps } from './admin-ops.ts';
import { ArchiveOperator } from './archiving.ts';
import { damageBooks, flipBits, misdirect } from './damage.ts';
import { ZoneDrainer } from './drains.ts';
import { useSnapshot } from './folder-copies.ts';
import { countOfDamage, countOfHost, setHosts } from './hosts.ts';
import { countOfLinks, reconnect, setLinks } from './links.ts';
import { corruptLog } from './log-damage.ts';
import { SimPromotion } from './promotion.ts';
import { Supervisor } from './supervisor.ts';

/**
 * Probability that background integrity checks start right after SQLite pages are corrupted, rather
 * than when the faults end. A real check takes days, so mostly requests should meet the corruption
 * first.
 */
const EARLY_CHECK_SHARE = 0.2;

interface Started extends ActiveFault {
  readonly atMs: number;
  readonly unitsHit: readonly number[];
  endedMs: number | null;
  isRestoring?: boolean;
  /**
   * Number of processes that the fault has ended, or that slow lookups have delayed. For a command: 1
   * once it was accepted.
   */
  ended: number;
  /**
   * Value, when the fault started, of the counter of its effects, such as dropped messages. The
   * fault took effect if the counter has risen since.
   */
  countBefore: number;
  /**
   * Value, when the fault ended, of the counter of its effects, such as dropped messages. Null
   * while the fault lasts. It stays null for damage to a disk or database, which may be found
   * later, unless `heal` ended the fault.
   */
  countAtEnd: number | null;
}

/**
 * Injects a plan's faults into a simulated cluster. Whenever a fault starts or ends, the state of
 * every link and host is recomputed from all active faults, so that faults may overlap in any way.
 */
export class FaultInjector {
  readonly promotion: SimPromotion;
  readonly archiving: ArchiveOperator;
  readonly #world: World;
  readonly #seed: number;
  readonly #faults: readonly TimedFault[];
  readonly #processes: Supervisor;
  readonly #zones: ZoneDrainer;
  readonly #adminOps: AdminOps;
  readonly #started: Started[] = [];
  #active: Started[] = [];
  #startUs = 0;
  #isHealed = false;

  constructor(world: World, seed: number, faults: readonly TimedFault[]) {
    this.#world = world;
    this.#seed = seed;
    this.#faults = faults;
    this.#processes = new Supervisor(world);
    this.#processes.onRestart = (server) => this.#beginLookups(server);
    this.promotion = new SimPromotion(world, this.#processes);
    this.archiving = new ArchiveOperator(
      world,
      seed,
      faults.some(({ what }) => what.kind === 'promote'),
    );
    this.#zones = new ZoneDrainer(world);
    this.#adminOps = new AdminOps(world, 'order');
  }

  /**
   * Schedules all faults, with their times counted from now. Simultaneous ones start in plan order.
   */
  schedule(): void {
    this.#startUs = this.#world.scheduler.nowUs;
    const times = [...new Set(this.#faults.map(({ atMs }) => atMs))].sort((a, b) => a - b);
    for (const atMs of times) {
      const due = this.#faults.filter((fault) => fault.atMs === atMs);
      this.#after(atMs, `faults ${JSON.stringify(due.map(({ what }) => what))}`, () => {
        for (const fault of due) this.#begin(fault);
      });
    }
  }

  /**
   * Ends all active faults and cancels future ones, so that all servers restart and all links work.
   */
  heal(): void {
    this.#isHealed = true;
    if (this.#started.some(({ what }) => what.kind === 'corrupt books')) this.#beginChecks();
    for (const fault of this.#active) {
      fault.countAtEnd = this.#count(fault);
      fault.endedMs = this.#nowMs();
    }
    const ended = this.#active;
    this.#active = [];
    this.#recompute();
    for (const fault of ended) reconnect(this.#world, fault);
  }

  /**
   * Whether the simulated operators are done: no zone is drained, and every lost server is
   * replaced.
   */
  get isSettled(): boolean {
    return this.#zones.isDone && this.#processes.replacements.isDone;
  }

  /** The records of the faults that have started, in the order in which they started. */
  get records(): FaultRecord[] {
    return this.#started.map((fault) => ({
      atMs: fault.atMs,
      endedMs: fault.endedMs,
      text: faultText(fault.what, fault.servers),
      bit: this.#count(fault) > fault.countBefore,
      unitsHit: fault.unitsHit,
    }));
  }

  #after(ms: number, label: string, run: () => void): void {
    this.#world.scheduler.afterFixed(ms * 1_000, label, () => {
      if (!this.#isHealed) run();
    });
  }

  #begin({ what, forMs }: TimedFault): void {
    const { replacements } = this.#processes;
    const now = (id: ServerId) => replacements.currentIdOf(id);
    const links = this.#linksOf(what).map(({ from, to }) => ({ from: now(from), to: now(to) }));
    // The target may include both a lost server and its replacement, which are now one server.
    const servers = [...new Set(this.#serversOf(what).map(now))];
    const fault: Started = {
      what,
      servers,
      links,
      atMs: this.#nowMs(),
      unitsHit: unitsLedBy(this.#world, servers),
      endedMs: null,
      ended: 0,
      countBefore: 0,
      countAtEnd: null,
    };
    fault.countBefore = this.#count(fault);
    this.#started.push(fault);
    this.#active.push(fault);
    this.#act(fault);
    this.#recompute();
    if (forMs !== null) {
      this.#after(forMs, `end of ${JSON.stringify(what)}`, () => this.#end(fault));
    }
  }

  get #view(): TargetCluster {
    return { hosts: this.#world.machines, topology: this.#world.topology };
  }

  #linksOf(what: Fault): ServerLink[] {
    return 'from' in what ? faultLinks(this.#view, what) : [];
  }

  #serversOf(what: Fault): ServerId[] {
    if (isAdminOp(what) || what.kind === 'promote' || what.kind === 'archive') return [];
    if ('at' in what) return serversOf(this.#view, what.at);
    if (what.kind === 'drain') return serversOf(this.#world, { zone: what.zone });
    const both = [...serversOf(this.#view, what.from), ...serversOf(this.#view, what.to)];
    return [...new Set(both)].sort((a, b) => a - b);
  }

  #end(fault: Started): void {
    this.#active = this.#active.filter((other) => other !== fault);
    fault.endedMs = this.#nowMs();
    fault.countAtEnd = countOfDamage(fault.what) === null ? this.#count(fault) : null;
    this.#recompute();
    reconnect(this.#world, fault);
  }

  /**
   * Makes a process that is about to start wait for its first DNS lookups, if they are slow. The wait
   * is a fault of its own, which cuts the server's links until it ends.
   */
  #beginLookups(server: ServerId): void {
    const others = this.#world.machines.map(({ id }) => id).filter((id) => id !== server);
    const links = others.flatMap((id) => [
      { from: server, to: id },
      { from: id, to: server },
    ]);
    for (const fault of this.#started) {
      const { what, servers, endedMs } = fault;
      if (what.kind !== 'slow lookup' || endedMs !== null || !servers.includes(server)) continue;
      const wait: Started = { ...fault, servers: [server], links };
      fault.ended += 1;
      this.#active.push(wait);
      this.#after(what.ms, `end of the lookups of ${server}`, () => this.#end(wait));
      setLinks(this.#world, this.#active);
      setHosts(this.#world, this.#active);
    }
  }

  /** Performs the one-time action at a fault's start, such as a crash or a bit flip. */
  #act(fault: Started): void {
    const { what, servers } = fault;
    if (isAdminOp(what) || what.kind === 'archive') {
      const taken = () => {
        fault.ended = 1;
      };
      const issuer = { isWanted: () => this.#active.includes(fault), accepted: taken };
      if (isAdminOp(what)) this.#adminOps.issue(what, issuer);
      else this.archiving.begin(what, issuer);
      return;
    }
    const random = new Random(this.#seed, `fault ${JSON.stringify(what)} at ${fault.atMs}`);
    switch (what.kind) {
      case 'crash':
        fault.ended = this.#processes.crash(servers, what.books ?? 'lost');
        return;
      case 'promote':
        this.promotion.begin(what, () => this.#active.includes(fault));
        return;
      case 'wipe':
        fault.ended = this.#processes.wipe(servers);
        return;
      case 'restore':
      case 'clone':
        for (const id of servers) {
          useSnapshot(id, what, {
            world: this.#world,
            processes: this.#processes,
            random,
            isActive: () => this.#active.includes(fault),
            tookEffect: () => {
              fault.ended += 1;
              fault.isRestoring = what.kind === 'restore';
            },
          });
        }
        return;
      case 'stop':
        this.#stop(fault);
        return;
      case 'upgrade':
        this.#stop(fault, RELEASE);
        return;
      case 'downgrade':
        this.#stop(fault, OLDER_RELEASE);
        return;
      case 'failed sync':
        for (const id of servers) this.#world.failNextSync(id);
        return;
      case 'lying disk':
        for (const id of servers) this.#processes.damaged(id);
        return;
      case 'bit rot':
        this.#damage(servers, ({ disk }) => flipBits(disk, what.places, random));
        return;
      case 'corrupt log':
        this.#damage(servers, ({ disk }) => corruptLog(disk, random), false);
        return;
      case 'lost write':
        this.#damage(servers, ({ disk }) => disk.loseNextWrite(true));
        return;
      case 'misdirected write':
        this.#damage(servers, ({ disk }) => misdirect(disk, random));
        return;
      case 'corrupt books':
        for (const id of servers) damageBooks(this.#world.host(id), what.pages ?? 1, random);
        if (random.chance(EARLY_CHECK_SHARE)) this.#beginChecks();
        return;
      default:
        return;
    }
  }

  #beginChecks(): void {
    for (const host of this.#world.machines)
      host.checksBooks ||= [...host.books.values()].some(({ isDamaged }) => isDamaged);
  }

  /**
   * Stops the fault's servers gracefully. If `release` is given, they later restart as that
   * release.
   */
  #stop(fault: Started, release?: Release): void {
    for (const id of fault.servers) {
      if (release !== undefined) this.#world.host(id).release = release;
    }
    this.#processes.stop(fault.servers, () => {
      fault.ended += 1;
    });
  }

  #damage(servers: readonly ServerId[], damage: (host: Host) => void, isReplaceable = true): void {
    for (const id of servers) {
      this.#processes.damaged(id, isReplaceable);
      damage(this.#world.host(id));
    }
  }

  /**
   * Recomputes the state of all links, hosts, processes and drained zones from the active faults.
   */
  #recompute(): void {
    setLinks(this.#world, this.#active);
    setHosts(this.#world, this.#active);
    for (const host of this.#world.machines) {
      if (activeAt(this.#active, host.id, 'failed sync').length === 0) host.cancelSyncFailure();
    }
    this.#processes.startAll(this.#active);
    const zones = this.#active.flatMap(({ what }) => (what.kind === 'drain' ? [what.zone] : []));
    this.#zones.want(zones);
  }

  /**
   * Returns a fault's effect counter, such as the frames dropped on its links. It includes effects
   * from before the fault started.
   */
  #count(fault: Started): number {
    if (fault.what.kind === 'promote') return Number(this.promotion.state === 'ended');
    if (fault.countAtEnd !== null) return fault.countAtEnd;
    const { what, servers, links } = fault;
    const { network } = this.#world;
    const ofLinks = countOfLinks(what);
    if (ofLinks !== null)
      return sum(links.map(({ from, to }) => ofLinks(network.counts(from, to))));
    if ('at' in what && needsArbiter(what))
      return sum(servers.map((id) => this.#world.bucket.met.get(id) ?? 0));
    const ofHost = countOfHost(what) ?? countOfDamage(what);
    if (ofHost !== null) return sum(servers.map((id) => ofHost(this.#world.host(id))));
    // Draining a zone that leads nothing has no effect.
    if (what.kind === 'drain')
      return fault.unitsHit.length > 0 ? (this.#zones.drains.get(what.zone) ?? 0) : 0;
    return fault.ended;
  }

  #nowMs(): number {
    return (this.#world.scheduler.nowUs - this.#startUs) / 1_000;
  }
}
