import { closedLoop, sendAtRate, type Throughput } from '../runner/loops.ts';
import { latencyOf } from '../runner/timings.ts';
import { checkAll, checkSample, openBooks } from './books.ts';
import { counted, type Reading } from './counted.ts';
import { memoryMib, signalAll, usageOf } from './processes.ts';
import type { Measured, Plan, Run } from './report.ts';
import type { Session, Site, System } from './systems/system.ts';
import type { Payments, Workload } from './workload.ts';

/**
 * Before the first turn each workload and each open loop runs this long, or as long as a run if that
 * is shorter. A server of Evenkeel takes some CPU seconds to compile the code for each.
 */
const WARM_UP_SECONDS = 5;
/** Each turn starts with this much load that isn't measured. */
const WAKE_UP_SECONDS = 0.3;
/** An open loop lasts this share of a run, up to a limit. */
const OPEN_LOOP_SHARE = 1 / 3;
const OPEN_LOOP_SECONDS_MAX = 10;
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
  #turns = 0;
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
      await this.system.seal?.();
      this.#emptyBytes = this.system.diskBytes();
      const seconds = Math.min(WARM_UP_SECONDS, this.#plan.seconds);
      for (const workload of this.#workloads) {
        const { perSecond } = await this.#closedLoop(session, workload, seconds);
        await session.settle();
        if (workload === 'callers') await this.#openLoops(session, perSecond, seconds);
      }
    });
  }

  async takeTurn(): Promise<void> {
    const [first] = this.#workloads;
    if (first === undefined) return;
    this.#turns += 1;
    await this.#awake(async (session) => {
      // The first answer may wait for an election, which would use up the time to wake up.
      await session.sums(this.#payments.treasuryIds);
      await this.#closedLoop(session, first, WAKE_UP_SECONDS);
      await session.settle();
      for (const workload of this.#workloads) {
        const run = await this.#run(session, workload);
        this.#runs.push(run);
        this.#memoryMib = Math.max(this.#memoryMib, memoryMib(this.system.pids));
        if (workload === 'callers') {
          const seconds = Math.min(this.#plan.seconds * OPEN_LOOP_SHARE, OPEN_LOOP_SECONDS_MAX);
          const loops = await this.#openLoops(session, run.transfers / run.seconds, seconds);
          for (const [rate, latenciesMs] of loops) this.#openLoopsMs.get(rate)!.push(latenciesMs);
        }
        await checkSample(session, this.#payments, this.#accepted);
      }
      if (this.#turns === this.#plan.turns) await checkAll(session, this.#payments);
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
        latencyMs: turns.length === 0 ? null : latencyOf(turns.flat()),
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
    const before = this.#read();
    const loop = await this.#closedLoop(session, workload, this.#plan.seconds);
    await session.settle();
    const settled = this.#read();
    const sealed = (await this.system.seal?.().then(() => this.#read())) ?? null;
    return {
      workload,
      inFlight: this.#inFlight(workload),
      transfers: loop.answered,
      seconds: loop.seconds,
      latencyMs: latencyOf(loop.tookMs),
      ...counted({ before, settled, sealed }, loop.seconds),
    };
  }

  #read(): Reading {
    const threads = this.system.threadUsage?.();
    return { ...usageOf(this.system.pids), threads, atMs: performance.now() };
  }

  /** The timed callers end the loop, and give its latencies. */
  async #closedLoop(
    session: Session,
    workload: Workload,
    seconds: number,
  ): Promise<Throughput & { readonly tookMs: number[] }> {
    const draw = workload === 'hot' ? this.#payments.toHot : this.#payments.between;
    const isBatch = workload === 'batches';
    const tookMs: number[] = [];
    const endMs = performance.now() + seconds * 1_000;
    let isOver = false;
    const sendTimed = async (caller: number): Promise<number> => {
      const sentMs = performance.now();
      const accepted = await (isBatch
        ? session.bookBatch(draw, this.#plan.batch, caller)
        : session.bookOne(draw, caller));
      const nowMs = performance.now();
      tookMs.push(nowMs - sentMs);
      isOver ||= nowMs >= endMs || this.#signal.aborted;
      return accepted;
    };
    const send = (caller: number): Promise<number> =>
      isBatch || caller % TIMED_CALLERS === 0 ? sendTimed(caller) : session.bookOne(draw, caller);
    const loop = await closedLoop(this.#inFlight(workload), () => isOver, send);
    this.#accepted += loop.answered;
    return { ...loop, tookMs };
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
      latenciesMs.set(perSecond, (await sendAtRate({ perSecond, seconds }, send)).tookMs);
    }
    await session.settle();
    return latenciesMs;
  }
}
