import { TREASURY_ID } from '../accounts.ts';
import { type Latency, latencyOf } from '../latency.ts';
import { sendAtRate } from '../load.ts';
import { checkBooks, openBooks } from './books.ts';
import { memoryMib, signalAll, usageOf } from './processes.ts';
import type { Measured, Plan, Run } from './report.ts';
import type { Session, Site, System } from './systems/system.ts';
import { BATCH, type Payments, type Workload } from './workload.ts';

/**
 * Before the first turn each workload and each open loop runs this long, or as long as a run if that
 * is shorter. A server of Evenkeel takes some CPU seconds to compile the code for each.
 */
const WARM_UP_SECONDS = 10;
/** Each turn starts with this much load that isn't measured. */
const WAKE_UP_SECONDS = 0.3;
/** An open loop lasts this share of a run. */
const OPEN_LOOP_SHARE = 1 / 3;
/** One caller in this many reads the clock, which would otherwise be a cost of every transfer. */
const TIMED_CALLERS = 7;

/** Drives one system through its turns, and keeps it paused between them. */
export class Contender {
  readonly system: System;
  readonly #payments: Payments;
  readonly #plan: Plan;
  readonly #signal: AbortSignal;
  readonly #runs: Run[] = [];
  /** Holds the latencies of each turn by the rate that was offered. */
  readonly #openLoopsMs: Map<number, number[][]>;
  #session: Session | null = null;
  #accepted = 0;
  #emptyBytes = 0;
  #memoryMib = 0;

  constructor(system: System, payments: Payments, plan: Plan, site: Site) {
    this.system = system;
    this.#payments = payments;
    this.#plan = plan;
    this.#signal = site.signal;
    this.#openLoopsMs = new Map(plan.rates.map((rate) => [rate, []]));
    site.defer(() => {
      signalAll(system.pids, 'SIGCONT');
      return this.#disconnect();
    });
  }

  async warmUp(): Promise<void> {
    await this.#awake(async (session) => {
      await openBooks(session, this.#payments);
      await session.settle();
      this.#emptyBytes = this.system.diskBytes();
      const seconds = Math.min(WARM_UP_SECONDS, this.#plan.seconds);
      for (const workload of this.#workloads) {
        const [before, startMs] = [this.#accepted, performance.now()];
        await this.#closedLoop(session, workload, seconds);
        const perSecond = ((this.#accepted - before) * 1_000) / (performance.now() - startMs);
        await session.settle();
        if (workload === 'callers') await this.#openLoops(session, perSecond, seconds);
      }
    });
  }

  async takeTurn(): Promise<void> {
    const [first] = this.#workloads;
    if (first === undefined) return;
    await this.#awake(async (session) => {
      // The first answer may wait for an election, which would use up the time to wake up.
      await session.sums([TREASURY_ID]);
      await this.#closedLoop(session, first, WAKE_UP_SECONDS);
      await session.settle();
      for (const workload of this.#workloads) {
        const run = await this.#run(session, workload);
        this.#runs.push(run);
        this.#memoryMib = Math.max(this.#memoryMib, memoryMib(this.system.pids));
        if (workload === 'callers') {
          const seconds = this.#plan.seconds * OPEN_LOOP_SHARE;
          const loops = await this.#openLoops(session, run.transfers / run.seconds, seconds);
          for (const [rate, latenciesMs] of loops) this.#openLoopsMs.get(rate)!.push(latenciesMs);
        }
        await checkBooks(session, this.#payments, this.#accepted);
      }
    });
  }

  get measured(): Measured {
    const { name, version, durable, deferred, pids } = this.system;
    return {
      name,
      version,
      durable,
      deferred,
      transfers: this.#accepted,
      grownBytes: this.system.diskBytes() - this.#emptyBytes,
      memoryMib: pids.length === 0 ? null : this.#memoryMib,
      runs: this.#runs,
      openLoops: [...this.#openLoopsMs].map(([perSecond, turns]) => ({
        perSecond,
        turns: turns.length,
        latencyMs: turns.length === 0 ? null : quantilesOf(turns.flat()),
      })),
    };
  }

  get #workloads(): Workload[] {
    return this.#plan.workloads.filter((workload) => this.#inFlight(workload) > 0);
  }

  #inFlight(workload: Workload): number {
    const asked = workload === 'batches' ? this.#plan.batches : this.#plan.callers;
    return Math.min(asked, this.system.inFlightMax?.[workload] ?? asked);
  }

  async #awake(work: (session: Session) => Promise<void>): Promise<void> {
    signalAll(this.system.pids, 'SIGCONT');
    try {
      this.#session = await this.system.connect();
      this.#signal.throwIfAborted();
      await work(this.#session);
    } catch (cause) {
      throw new Error(`${this.system.name}: ${(cause as Error).message}`, { cause });
    } finally {
      await this.#disconnect();
    }
    // Servers that are being ended must not be paused again.
    this.#signal.throwIfAborted();
    signalAll(this.system.pids, 'SIGSTOP');
  }

  async #disconnect(): Promise<void> {
    const session = this.#session;
    this.#session = null;
    await session?.close();
  }

  async #run(session: Session, workload: Workload): Promise<Run> {
    const acceptedBefore = this.#accepted;
    const before = usageOf(this.system.pids);
    const startMs = performance.now();
    const latenciesMs = await this.#closedLoop(session, workload, this.#plan.seconds);
    const answeredMs = performance.now();
    await session.settle();
    const settledMs = performance.now();
    const after = usageOf(this.system.pids);
    return {
      workload,
      inFlight: this.#inFlight(workload),
      transfers: this.#accepted - acceptedBefore,
      seconds: (answeredMs - startMs) / 1_000,
      settledSeconds: (settledMs - startMs) / 1_000,
      latencyMs: quantilesOf(latenciesMs),
      serverCpuUs: after.serverCpuUs - before.serverCpuUs,
      clientCpuUs: after.clientCpuUs - before.clientCpuUs,
    };
  }

  /** Lets every caller follow each answer with the next request. Gives latencies in ms. */
  async #closedLoop(session: Session, workload: Workload, seconds: number): Promise<number[]> {
    const draw = workload === 'hot' ? this.#payments.toHot : this.#payments.between;
    const isBatch = workload === 'batches';
    const latenciesMs: number[] = [];
    const endMs = performance.now() + seconds * 1_000;
    let isOver = false;
    const call = async (caller: number) => {
      const isTimed = isBatch || caller % TIMED_CALLERS === 0;
      while (!isOver) {
        const sentMs = isTimed ? performance.now() : 0;
        const accepted = await (isBatch
          ? session.bookBatch(draw, BATCH, caller)
          : session.bookOne(draw, caller));
        this.#accepted += accepted;
        if (!isTimed) continue;
        const nowMs = performance.now();
        latenciesMs.push(nowMs - sentMs);
        isOver ||= nowMs >= endMs || this.#signal.aborted;
      }
    };
    try {
      await Promise.all(Array.from({ length: this.#inFlight(workload) }, (_, i) => call(i)));
    } finally {
      isOver = true;
    }
    return latenciesMs;
  }

  /**
   * Gives the latencies by the rate. Leaves out rates beyond the system's best, where latency would
   * only tell the run's length.
   */
  async #openLoops(session: Session, bestPerSecond: number, seconds: number) {
    const send = async (number: number) => {
      const accepted = await session.bookOne(this.#payments.between, number);
      this.#accepted += accepted;
    };
    const latenciesMs = new Map<number, number[]>();
    for (const perSecond of this.#openLoopsMs.keys()) {
      if (perSecond > bestPerSecond) continue;
      latenciesMs.set(perSecond, await sendAtRate(perSecond, seconds, send));
    }
    await session.settle();
    return latenciesMs;
  }
}

function quantilesOf(latenciesMs: number[]): Latency {
  return latencyOf(latenciesMs.sort((a, b) => a - b));
}
