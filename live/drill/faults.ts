import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../server/core/topology.ts';
import type { LinkRule } from '../../server/system/net/emulation.ts';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault, Promote } from '../../sim/plan/faults.ts';
import { isOrder } from '../../sim/plan/faults.ts';
import type { FaultSeen, TimedFault } from '../../sim/plan/plan.ts';
import { linksOf, serversOf, unitsLedBy } from '../../sim/plan/targets.ts';
import { faultText } from '../../sim/plan/text.ts';
import type { Views } from '../checks/views.ts';
import type { LinkCount, LocalCluster } from '../cluster/local-cluster.ts';
import { until } from '../until.ts';
import { metBetween, rulesOf } from './links.ts';
import type { Operator } from './operator.ts';
import { Processes } from './processes.ts';
import type { LivePromotion } from './promotion.ts';
import { standingOf } from './standing.ts';

/** Steps so near each other are one, as when lines go just before the power. */
const TOGETHER_MS = 5;
/**
 * Who leads and what the links have counted is asked so long before a step, so that the step comes
 * in its time.
 */
const LOOK_MS = 50;
const COUNT_MS = 500;
/** A drained zone must have given its leaders away by then. */
const DRAIN_MS_MAX = 30_000;

interface Begun extends ActiveFault {
  /** When the fault began. A process gets its signal after the links were set. */
  atMs: number;
  readonly unitsHit: readonly number[];
  readonly countsBefore: readonly LinkCount[];
  readonly drainsBefore: number;
  endedMs: number | null;
  /** How often the fault did what it was meant to do. */
  met: number;
}

interface Step {
  readonly atMs: number;
  readonly fault: TimedFault;
  readonly begins: boolean;
}

export interface LiveFaultsOptions {
  readonly cluster: LocalCluster;
  readonly topology: Topology;
  readonly views: Views;
  readonly operator: Operator;
  readonly promotion: LivePromotion;
  /** The time since the start of the load. */
  nowMs(): number;
  onFailure(text: string): void;
  /** Starts the clients anew whose nearest server is among these. */
  restartClients(servers: readonly number[]): void;
}

/**
 * Makes a plan's faults happen to real processes and to the emulated links between them. As in the
 * simulator (sim/plan/apply/apply.ts) what holds at a place is derived anew from all faults that
 * are active there.
 */
export class LiveFaults {
  readonly #options: LiveFaultsOptions;
  readonly #processes: Processes;
  readonly #begun: Begun[] = [];
  #active: readonly Begun[] = [];
  #rules = '[]';
  #promoting: Promise<void> = Promise.resolve();

  constructor(options: LiveFaultsOptions) {
    this.#options = options;
    this.#processes = new Processes(options.cluster, (text) => options.onFailure(text));
  }

  /**
   * Begins and ends faults at their times. Comes back when the last one has begun or ended, or when
   * the signal is aborted.
   */
  async run(faults: readonly TimedFault[], signal: AbortSignal): Promise<void> {
    const steps = stepsOf(faults);
    const begun = new Map<TimedFault, Begun>();
    for (let at = 0; at < steps.length && !signal.aborted; ) {
      const { atMs } = steps[at]!;
      const together = steps.slice(at).filter((step) => step.atMs <= atMs + TOGETHER_MS);
      at += together.length;
      await this.#until(atMs - LOOK_MS, signal);
      // The command has read the links once, so a cut must not end before it does.
      if (this.#isConfirming) await this.#promoting;
      const [counts] = await Promise.all([this.#counts(faults), this.#options.views.look()]);
      await this.#until(atMs, signal);
      if (signal.aborted) return;
      const beginning = together.filter(({ begins }) => begins).map(({ fault }) => fault);
      for (const fault of beginning) begun.set(fault, this.#begin(fault.what, counts));
      for (const { fault, begins } of together) if (!begins) this.#end(begun.get(fault)!, counts);
      // Links are set first, so that nobody is told of the end of a process whose lines have gone.
      await this.#derive();
      for (const fault of beginning) void this.#act(begun.get(fault)!);
    }
  }

  /**
   * Begins faults now, waits until they are in force, and ends them `forMs` later. With null they
   * last until `heal`. A server that they ended has a new process at once, which is not yet ready.
   */
  async strike(faults: readonly Fault[], forMs: number | null): Promise<FaultSeen[]> {
    const before = await this.#counts(faults.map((what) => ({ what })));
    const begun = faults.map((what) => this.#begin(what, before));
    await this.#derive();
    await Promise.all(begun.map((fault) => this.#act(fault)));
    for (const { what, servers } of begun) if (what.kind === 'drain') await this.#drained(servers);
    if (forMs !== null) {
      await sleep(forMs);
      await this.#endAll(begun);
    }
    return begun.map(seenOf);
  }

  /** Ends all faults that still go on, so that every server is started and every link is whole. */
  async heal(): Promise<void> {
    this.#options.promotion.giveUp();
    await this.#promoting;
    await this.#endAll(this.#active);
  }

  /** Gives all servers the links that the active faults make. */
  async setLinks(): Promise<void> {
    const { cluster, promotion } = this.#options;
    await cluster.addLinks(this.#linkRules, promotion.successor);
  }

  get #linkRules(): LinkRule[] {
    const { servers } = this.#options.cluster;
    return rulesOf(servers, servers[0]!.plan.config.links ?? [], this.#active);
  }

  /** The faults that have begun so far, in that order. */
  get seen(): FaultSeen[] {
    return this.#begun.map(seenOf);
  }

  /** True once operators have begun a promotion, which unlike `--when-alone` always comes to an end. */
  get #isConfirming(): boolean {
    return this.#begun.some(
      ({ what }) => what.kind === 'promote' && what.whenAloneMs === undefined,
    );
  }

  async #endAll(faults: readonly Begun[]): Promise<void> {
    const counts = await this.#counts(faults);
    for (const fault of faults) this.#end(fault, counts);
    await this.#derive();
  }

  /** Waits until other servers than these lead all units and the registry. */
  async #drained(servers: readonly number[]): Promise<void> {
    const { views } = this.#options;
    await until(`server ${servers.join(', ')} to lead nothing`, DRAIN_MS_MAX, async () => {
      const [view] = await views.look();
      if (view === undefined) return false;
      const leaders = [
        view.registryLeaderServerId,
        ...view.units.map(({ id }) => views.leaderOf(id)),
      ];
      return leaders.every((id) => id !== 0 && !servers.includes(id));
    });
  }

  async #until(atMs: number, signal: AbortSignal): Promise<void> {
    const waitMs = atMs - this.#options.nowMs();
    if (waitMs > 0) await sleep(waitMs, null, { signal }).catch(() => {});
  }

  #begin(what: Fault, countsBefore: readonly LinkCount[]): Begun {
    const standing = standingOf(this.#options.topology, this.#options.views);
    const servers = serversAt(what, (target) => serversOf(standing, target));
    const fault: Begun = {
      what,
      servers,
      links: 'from' in what ? linksOf(standing, what) : [],
      atMs: this.#options.nowMs(),
      unitsHit: unitsLedBy(standing, servers),
      countsBefore,
      drainsBefore: this.#drainsOf(what),
      endedMs: null,
      met: 0,
    };
    this.#begun.push(fault);
    this.#active = [...this.#active, fault];
    return fault;
  }

  #end(fault: Begun, counts: readonly LinkCount[]): void {
    this.#count(fault, counts);
    fault.endedMs = this.#options.nowMs();
    this.#active = this.#active.filter((other) => other !== fault);
  }

  #count(fault: Begun, counts: readonly LinkCount[]): void {
    if (fault.links.length > 0) fault.met += metBetween(fault, fault.countsBefore, counts);
    // A zone that leads nothing has nothing to give away.
    if (fault.what.kind === 'drain' && fault.unitsHit.length > 0)
      fault.met += this.#drainsOf(fault.what) - fault.drainsBefore;
  }

  #drainsOf(what: Fault): number {
    return what.kind === 'drain' ? (this.#options.operator.drains.get(what.zone) ?? 0) : 0;
  }

  /** Sends a fault's signals. Comes back when its processes have ended or stand still. */
  async #act(fault: Begun): Promise<void> {
    const { what, servers } = fault;
    if (what.kind === 'promote') this.#promoting = this.#promote(fault, what);
    if (!('at' in what)) return;
    fault.atMs = this.#options.nowMs();
    const hit = async (id: number): Promise<boolean> => {
      if (what.kind !== 'pause')
        return this.#processes.end(id, what.kind === 'crash' ? 'SIGKILL' : 'SIGTERM');
      const paused = await this.#processes.pause(id);
      return what.swallows === true ? this.#processes.swallow(id) : paused;
    };
    await Promise.all(
      servers.map(async (id) => {
        if (await hit(id)) fault.met += 1;
      }),
    );
    if ('swallows' in what) this.#options.restartClients(servers);
  }

  async #promote(fault: Begun, order: Promote): Promise<void> {
    await this.#countSoFar();
    const counting = setInterval(() => void this.#countSoFar(), COUNT_MS);
    try {
      fault.met += Number(await this.#options.promotion.run(order));
    } catch (error) {
      this.#options.onFailure(`the promotion has failed: ${(error as Error).message}`);
    } finally {
      clearInterval(counting);
    }
  }

  /** The counts of links end with their process, and a promotion may end the last one that has any. */
  async #countSoFar(): Promise<void> {
    const unmet = this.#active.filter(({ links, met }) => links.length > 0 && met === 0);
    const counts = await this.#counts(unmet).catch(() => []);
    for (const fault of unmet) this.#count(fault, counts);
  }

  async #derive(): Promise<void> {
    const { operator } = this.#options;
    const text = JSON.stringify(this.#linkRules);
    if (text !== this.#rules) await this.setLinks();
    this.#rules = text;
    this.#processes.derive(this.#active);
    operator.want(this.#active.flatMap(({ what }) => (what.kind === 'drain' ? [what.zone] : [])));
  }

  /**
   * Asks for the counts of all links. None if no fault is one of links, for each look costs the
   * servers a moment.
   */
  async #counts(faults: readonly { readonly what: Fault }[]): Promise<readonly LinkCount[]> {
    return faults.some(({ what }) => 'from' in what) ? this.#options.cluster.linkCounts() : [];
  }
}

function seenOf({ atMs, endedMs, what, servers, met, unitsHit }: Begun): FaultSeen {
  return { atMs, endedMs, text: faultText(what, servers), bit: met > 0, unitsHit };
}

function stepsOf(faults: readonly TimedFault[]): Step[] {
  const steps = faults.flatMap((fault): Step[] => {
    const { atMs, forMs } = fault;
    const begin = { atMs, fault, begins: true };
    return forMs === null ? [begin] : [begin, { atMs: atMs + forMs, fault, begins: false }];
  });
  return steps.sort((a, b) => a.atMs - b.atMs);
}

function serversAt(
  what: Fault,
  of: (target: Parameters<typeof serversOf>[1]) => number[],
): number[] {
  if ('at' in what) return of(what.at);
  if (isOrder(what) || what.kind === 'promote' || what.kind === 'archive') return [];
  if (what.kind === 'drain') return of({ zone: what.zone });
  return [...new Set([...of(what.from), ...of(what.to)])].sort((a, b) => a - b);
}
