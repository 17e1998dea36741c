import { setTimeout as sleep } from 'node:timers/promises';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import { isOrder } from '../../sim/plan/faults.ts';
import type { FaultSeen, TimedFault } from '../../sim/plan/plan.ts';
import { linksOf, serversOf, unitsLedBy } from '../../sim/plan/targets.ts';
import { faultText } from '../../sim/plan/text.ts';
import type { Views } from '../checks/views.ts';
import type { LinkCount, LocalCluster } from '../cluster/local-cluster.ts';
import { metBetween, rulesOf } from './links.ts';
import type { Operator } from './operator.ts';
import { Processes } from './processes.ts';
import { standingOf } from './standing.ts';

/** Steps so near each other are one, as when lines go just before the power. */
const TOGETHER_MS = 5;
/**
 * Who leads and what the links have counted is asked so long before a step, so that the step comes
 * in its time.
 */
const LOOK_MS = 50;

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
  readonly views: Views;
  readonly operator: Operator;
  readonly faults: readonly TimedFault[];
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
  readonly #byFault = new Map<TimedFault, Begun>();
  #active: readonly Begun[] = [];
  #rules = '[]';

  constructor(options: LiveFaultsOptions) {
    this.#options = options;
    this.#processes = new Processes(options.cluster, (text) => options.onFailure(text));
  }

  /** Comes back when the last fault has begun or ended, or when the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const steps = stepsOf(this.#options.faults);
    for (let at = 0; at < steps.length && !signal.aborted; ) {
      const { atMs } = steps[at]!;
      const together = steps.slice(at).filter((step) => step.atMs <= atMs + TOGETHER_MS);
      at += together.length;
      await this.#until(atMs - LOOK_MS, signal);
      const [counts] = await Promise.all([this.#counts(), this.#options.views.look()]);
      await this.#until(atMs, signal);
      if (!signal.aborted) await this.#step(together, counts);
    }
  }

  /** Ends all faults that still go on, so that every server is started and every link is whole. */
  async heal(): Promise<void> {
    const counts = await this.#counts();
    for (const fault of this.#active) {
      this.#count(fault, counts);
      fault.endedMs = this.#options.nowMs();
    }
    this.#active = [];
    await this.#derive();
  }

  /** The faults that have begun so far, in that order. */
  get seen(): FaultSeen[] {
    return this.#begun.map((fault) => ({
      atMs: fault.atMs,
      endedMs: fault.endedMs,
      text: faultText(fault.what, fault.servers),
      bit: fault.met > 0,
      unitsHit: fault.unitsHit,
    }));
  }

  async #until(atMs: number, signal: AbortSignal): Promise<void> {
    const waitMs = atMs - this.#options.nowMs();
    if (waitMs > 0) await sleep(waitMs, null, { signal }).catch(() => {});
  }

  /**
   * Takes steps that come together. Links are set first, so that nobody is told of the end of a
   * process whose lines have gone before.
   */
  async #step(steps: readonly Step[], counts: readonly LinkCount[]): Promise<void> {
    const begun = steps
      .filter(({ begins }) => begins)
      .map(({ fault }) => this.#begin(fault, counts));
    for (const { fault } of steps.filter(({ begins }) => !begins)) this.#end(fault, counts);
    await this.#derive();
    for (const fault of begun) this.#act(fault);
  }

  #begin(timed: TimedFault, countsBefore: readonly LinkCount[]): Begun {
    const { what } = timed;
    const standing = standingOf(this.#options.cluster, this.#options.views);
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
    this.#byFault.set(timed, fault);
    this.#active = [...this.#active, fault];
    return fault;
  }

  #end(timed: TimedFault, counts: readonly LinkCount[]): void {
    const fault = this.#byFault.get(timed);
    if (fault === undefined) return;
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

  #act(fault: Begun): void {
    const { what, servers } = fault;
    const met = () => {
      fault.met += 1;
    };
    if ('at' in what) fault.atMs = this.#options.nowMs();
    if (what.kind === 'crash') this.#processes.end(servers, 'SIGKILL', met);
    if (what.kind === 'stop') this.#processes.end(servers, 'SIGTERM', met);
    if (what.kind !== 'pause') return;
    if (what.swallows !== true) this.#processes.pause(servers, met);
    else void this.#swallow(servers, met);
  }

  /** Lets the servers' machines swallow connections, and starts their clients anew after that. */
  async #swallow(servers: readonly number[], met: () => void): Promise<void> {
    this.#processes.pause(servers, () => {});
    for (const id of servers) if (await this.#processes.swallow(id)) met();
    this.#options.restartClients(servers);
  }

  async #derive(): Promise<void> {
    const { cluster, operator } = this.#options;
    const rules = rulesOf(cluster.servers, this.#active);
    const text = JSON.stringify(rules);
    if (text !== this.#rules) await cluster.addLinks(rules);
    this.#rules = text;
    this.#processes.derive(this.#active);
    operator.want(this.#active.flatMap(({ what }) => (what.kind === 'drain' ? [what.zone] : [])));
  }

  /**
   * Asks for the counts of all links. None if no fault is one of links, for each look costs the
   * servers a moment.
   */
  async #counts(): Promise<readonly LinkCount[]> {
    const { cluster, faults } = this.#options;
    return faults.some(({ what }) => 'from' in what) ? cluster.linkCounts() : [];
  }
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
  if (isOrder(what)) return [];
  if (what.kind === 'drain') return of({ zone: what.zone });
  return [...new Set([...of(what.from), ...of(what.to)])].sort((a, b) => a - b);
}
