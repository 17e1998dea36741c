import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../server/core/topology.ts';
import type { LinkRule } from '../../server/system/net/emulation.ts';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault, PromoteFault } from '../../sim/plan/faults.ts';
import { isAdminOp } from '../../sim/plan/faults.ts';
import type { FaultRecord, TimedFault } from '../../sim/plan/plan.ts';
import { faultLinks, serversOf, unitsLedBy } from '../../sim/plan/targets.ts';
import { faultText } from '../../sim/plan/text.ts';
import type { ServerViews } from '../checks/views.ts';
import type { LinkCount, LocalCluster } from '../cluster/local-cluster.ts';
import { until } from '../until.ts';
import { leadershipOf } from './leadership.ts';
import { effectsBetween, linkRulesOf } from './links.ts';
import type { LiveDrainer } from './operator.ts';
import { ProcessFaults } from './processes.ts';
import type { LivePromotion } from './promotion.ts';

/**
 * Fault starts and ends within this interval are applied together, as when the network fails just
 * before the power.
 */
const TOGETHER_MS = 5;
/**
 * How long before a fault starts or ends the drill polls the servers for their leaders and message
 * counters, so that the polling doesn't delay the fault.
 */
const POLL_AHEAD_MS = 50;
const COUNT_MS = 500;
/** Timeout for a drained zone to hand over all its leaderships. */
const DRAIN_MS_MAX = 30_000;

interface StartedFault extends ActiveFault {
  /**
   * When the fault began, on the drill's clock. For a process fault it is the time of the signal,
   * which is sent after the links are set.
   */
  atMs: number;
  readonly unitsHit: readonly number[];
  readonly countsBefore: readonly LinkCount[];
  readonly drainsBefore: number;
  endedMs: number | null;
  /**
   * Number of times that the fault had an effect, such as a process killed or a message dropped.
   */
  effects: number;
}

interface FaultEdge {
  readonly atMs: number;
  readonly fault: TimedFault;
  readonly begins: boolean;
}

export interface LiveFaultsOptions {
  readonly cluster: LocalCluster;
  readonly topology: Topology;
  readonly views: ServerViews;
  readonly operator: LiveDrainer;
  readonly promotion: LivePromotion;
  /** Returns the time since the load started. */
  nowMs(): number;
  onFailure(text: string): void;
  /** Restarts the clients whose nearest server is among `servers`. */
  restartClients(servers: readonly number[]): void;
}

/**
 * Injects a drill plan's faults into real processes and the emulated links between them. As in the
 * simulator (sim/plan/apply/injector.ts), the state of each process and link is recomputed from all
 * active faults whenever one starts or ends.
 */
export class LiveFaults {
  readonly #options: LiveFaultsOptions;
  readonly #processes: ProcessFaults;
  readonly #begun: StartedFault[] = [];
  #active: readonly StartedFault[] = [];
  #rules = '[]';
  #promoting: Promise<void> = Promise.resolve();

  constructor(options: LiveFaultsOptions) {
    this.#options = options;
    this.#processes = new ProcessFaults(options.cluster, (text) => options.onFailure(text));
  }

  /**
   * Starts and ends `faults` at their scheduled times. Resolves after the last scheduled start or
   * end, or when `signal` is aborted.
   */
  async run(faults: readonly TimedFault[], signal: AbortSignal): Promise<void> {
    const steps = edgesOf(faults);
    const begun = new Map<TimedFault, StartedFault>();
    for (let at = 0; at < steps.length && !signal.aborted;) {
      const { atMs } = steps[at]!;
      const together = steps.slice(at).filter((step) => step.atMs <= atMs + TOGETHER_MS);
      at += together.length;
      await this.#until(atMs - POLL_AHEAD_MS, signal);
      // The `promote` command has read the links only once, so a partition must not end before the
      // command does.
      if (this.#isConfirming) await this.#promoting;
      const [counts] = await Promise.all([this.#counts(faults), this.#options.views.refresh()]);
      await this.#until(atMs, signal);
      if (signal.aborted) return;
      const beginning = together.filter(({ begins }) => begins).map(({ fault }) => fault);
      for (const fault of beginning) begun.set(fault, this.#begin(fault.what, counts));
      for (const { fault, begins } of together) if (!begins) this.#end(begun.get(fault)!, counts);
      // Set the links first, so that peers don't see the exit of a process whose network has
      // already failed.
      await this.#reconcile();
      for (const fault of beginning) void this.#act(begun.get(fault)!);
    }
  }

  /**
   * Starts `faults` now, waits until they are in force, and ends them `forMs` later. With null they
   * last until `heal`. When they end, a killed server is restarted, but its readiness is not
   * awaited.
   */
  async inject(faults: readonly Fault[], forMs: number | null): Promise<FaultRecord[]> {
    const before = await this.#counts(faults.map((what) => ({ what })));
    const begun = faults.map((what) => this.#begin(what, before));
    await this.#reconcile();
    await Promise.all(begun.map((fault) => this.#act(fault)));
    for (const { what, servers } of begun) if (what.kind === 'drain') await this.#drained(servers);
    if (forMs !== null) {
      await sleep(forMs);
      await this.#endAll(begun);
    }
    return begun.map(seenOf);
  }

  /** Ends all active faults, which restarts every stopped server and restores every link. */
  async heal(): Promise<void> {
    this.#options.promotion.giveUp();
    await this.#promoting;
    await this.#endAll(this.#active);
  }

  /** Sends all servers the network emulation rules that result from the active faults. */
  async setLinks(): Promise<void> {
    const { cluster, promotion } = this.#options;
    await cluster.addLinks(this.#linkRules, promotion.successor);
  }

  get #linkRules(): LinkRule[] {
    const { servers } = this.#options.cluster;
    return linkRulesOf(servers, servers[0]!.plan.config.links ?? [], this.#active);
  }

  /** Reports of the faults that have started so far, in order of their start. */
  get seen(): FaultRecord[] {
    return this.#begun.map(seenOf);
  }

  /**
   * Whether the drill has begun a manual failover, which promotes a surviving server to found a new
   * cluster. That always ends, so it can be awaited. An automatic one (`--when-alone`) may wait
   * forever for the server to become isolated.
   */
  get #isConfirming(): boolean {
    return this.#begun.some(
      ({ what }) => what.kind === 'promote' && what.whenAloneMs === undefined,
    );
  }

  async #endAll(faults: readonly StartedFault[]): Promise<void> {
    const counts = await this.#counts(faults);
    for (const fault of faults) this.#end(fault, counts);
    await this.#reconcile();
  }

  /** Waits until every unit and the cluster registry has a leader that is not among `servers`. */
  async #drained(servers: readonly number[]): Promise<void> {
    const { views } = this.#options;
    await until(`server ${servers.join(', ')} to lead nothing`, DRAIN_MS_MAX, async () => {
      const [view] = await views.refresh();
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

  #begin(what: Fault, countsBefore: readonly LinkCount[]): StartedFault {
    const roles = leadershipOf(this.#options.topology, this.#options.views);
    const servers = serversAt(what, (target) => serversOf(roles, target));
    const fault: StartedFault = {
      what,
      servers,
      links: 'from' in what ? faultLinks(roles, what) : [],
      atMs: this.#options.nowMs(),
      unitsHit: unitsLedBy(roles, servers),
      countsBefore,
      drainsBefore: this.#drainsOf(what),
      endedMs: null,
      effects: 0,
    };
    this.#begun.push(fault);
    this.#active = [...this.#active, fault];
    return fault;
  }

  #end(fault: StartedFault, counts: readonly LinkCount[]): void {
    this.#count(fault, counts);
    fault.endedMs = this.#options.nowMs();
    this.#active = this.#active.filter((other) => other !== fault);
  }

  #count(fault: StartedFault, counts: readonly LinkCount[]): void {
    if (fault.links.length > 0) fault.effects += effectsBetween(fault, fault.countsBefore, counts);
    // Draining a zone that leads nothing doesn't count as an effect.
    if (fault.what.kind === 'drain' && fault.unitsHit.length > 0)
      fault.effects += this.#drainsOf(fault.what) - fault.drainsBefore;
  }

  #drainsOf(what: Fault): number {
    return what.kind === 'drain' ? (this.#options.operator.drains.get(what.zone) ?? 0) : 0;
  }

  /**
   * Sends a fault's signals, or starts its disaster promotion. Resolves when the signalled
   * processes have ended or are suspended.
   */
  async #act(fault: StartedFault): Promise<void> {
    const { what, servers } = fault;
    if (what.kind === 'promote') this.#promoting = this.#promote(fault, what);
    if (!('at' in what)) return;
    fault.atMs = this.#options.nowMs();
    const hit = async (id: number): Promise<boolean> => {
      if (what.kind !== 'pause')
        return this.#processes.end(id, what.kind === 'crash' ? 'SIGKILL' : 'SIGTERM');
      const paused = await this.#processes.pause(id);
      return what.swallows === true ? this.#processes.dropConnects(id) : paused;
    };
    await Promise.all(
      servers.map(async (id) => {
        if (await hit(id)) fault.effects += 1;
      }),
    );
    if ('swallows' in what) this.#options.restartClients(servers);
  }

  async #promote(fault: StartedFault, order: PromoteFault): Promise<void> {
    await this.#countSoFar();
    const counting = setInterval(() => void this.#countSoFar(), COUNT_MS);
    try {
      fault.effects += Number(await this.#options.promotion.run(order));
    } catch (error) {
      this.#options.onFailure(`the promotion has failed: ${(error as Error).message}`);
    } finally {
      clearInterval(counting);
    }
  }

  /**
   * Updates how many messages each active network fault has affected, if none were counted yet.
   * Call it before a disaster failover: the counters are in the servers' memory, and the failover
   * may end the last process that has any.
   */
  async #countSoFar(): Promise<void> {
    const unmet = this.#active.filter(({ links, effects }) => links.length > 0 && effects === 0);
    const counts = await this.#counts(unmet).catch(() => []);
    for (const fault of unmet) this.#count(fault, counts);
  }

  /** Brings links, processes and zone drains into the state that the active faults require. */
  async #reconcile(): Promise<void> {
    const { operator } = this.#options;
    const text = JSON.stringify(this.#linkRules);
    if (text !== this.#rules) await this.setLinks();
    this.#rules = text;
    this.#processes.reconcile(this.#active);
    operator.setDrained(
      this.#active.flatMap(({ what }) => (what.kind === 'drain' ? [what.zone] : [])),
    );
  }

  /**
   * Fetches the message counters of all links. Returns none unless `faults` includes a link fault,
   * because each poll briefly occupies the servers.
   */
  async #counts(faults: readonly { readonly what: Fault }[]): Promise<readonly LinkCount[]> {
    return faults.some(({ what }) => 'from' in what) ? this.#options.cluster.linkCounts() : [];
  }
}

function seenOf({ atMs, endedMs, what, servers, effects, unitsHit }: StartedFault): FaultRecord {
  return { atMs, endedMs, text: faultText(what, servers), bit: effects > 0, unitsHit };
}

function edgesOf(faults: readonly TimedFault[]): FaultEdge[] {
  const steps = faults.flatMap((fault): FaultEdge[] => {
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
  if (isAdminOp(what) || what.kind === 'promote' || what.kind === 'archive') return [];
  if (what.kind === 'drain') return of({ zone: what.zone });
  return [...new Set([...of(what.from), ...of(what.to)])].sort((a, b) => a - b);
}
