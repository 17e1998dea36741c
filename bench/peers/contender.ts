import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../../sim/report/quantile.ts';
import { closedLoop, type Throughput } from '../runner/loops.ts';
import { latencyOf } from '../runner/timings.ts';
import { checkAll, checkSample, openBooks } from './books.ts';
import { type OpenRun, openLoopOf, runOpenLoops } from './open-loops.ts';
import { memoryMib, signalAll, usageOf } from './processes.ts';
import type { PeerRun, PeersPlan, SystemResults } from './report.ts';
import { runUsage, type UsageSample } from './run-usage.ts';
import type { PeerSession, PeerSystem, Site } from './systems/system.ts';
import type { Payments, Workload } from './workload.ts';

/**
 * Warm-up for each workload and each open-loop rate before the first round, capped at the length of
 * a run. An Evenkeel server needs a few CPU seconds to compile each code path.
 */
const WARM_UP_SECONDS = 5;
/** Unmeasured load at the start of each round, after the system has been resumed. */
const WAKE_UP_SECONDS = 0.3;
/** Length of each open-loop measurement, and of the idle measurement, as a fraction of a run. */
const OPEN_LOOP_SHARE = 1 / 3;
const OPEN_LOOP_SECONDS_MAX = 10;
/**
 * Only 1 in 7 callers of single transfers measures latency, because reading the clock would add to
 * the cost of every transfer.
 */
const TIMED_CALLERS = 7;

/**
 * Runs one of the compared systems through the benchmark's rounds and collects its results. Its
 * processes are paused (SIGSTOP) between rounds.
 */
export class Contender {
  readonly system: PeerSystem;
  readonly #payments: Payments;
  readonly #plan: PeersPlan;
  readonly #signal: AbortSignal;
  readonly #runs: PeerRun[] = [];
  readonly #openRuns: OpenRun[] = [];
  readonly #idleCores: number[] = [];
  #session: PeerSession | null = null;
  #accepted = 0;
  #emptyBytes = 0;
  #memoryMib = 0;

  constructor(system: PeerSystem, payments: Payments, plan: PeersPlan, site: Site) {
    this.system = system;
    this.#payments = payments;
    this.#plan = plan;
    this.#signal = site.signal;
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
        await this.#closedLoop(session, workload, seconds);
        await session.settle();
      }
      if (this.#hasOpenLoops) await this.#openLoops(session, seconds);
    });
  }

  async runRound(): Promise<void> {
    const [first] = this.#workloads;
    if (first === undefined) return;
    await this.#awake(async (session) => {
      // The first response may wait for an election, which would use up the wake-up load.
      await session.sums(this.#payments.treasuryIds);
      await this.#closedLoop(session, first, WAKE_UP_SECONDS);
      await session.settle();
      for (const workload of this.#workloads) {
        this.#runs.push(await this.#run(session, workload));
        this.#memoryMib = Math.max(this.#memoryMib, memoryMib(this.system.pids));
        await checkSample(session, this.#payments, this.#accepted);
      }
      if (this.#hasOpenLoops) {
        const seconds = Math.min(this.#plan.seconds * OPEN_LOOP_SHARE, OPEN_LOOP_SECONDS_MAX);
        this.#openRuns.push(...(await this.#openLoops(session, seconds)));
        this.#idleCores.push(await this.#watchIdle(seconds));
        await checkSample(session, this.#payments, this.#accepted);
      }
    });
  }

  async checkBooks(): Promise<void> {
    if (this.#runs.length > 0) await this.#awake((session) => checkAll(session, this.#payments));
  }

  get measured(): SystemResults {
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
      openLoops: this.#plan.rates.map((rate) => openLoopOf(rate, this.#openRuns)),
      idleCores: pids.length === 0 || this.#idleCores.length === 0 ? null : median(this.#idleCores),
    };
  }

  get #workloads(): Workload[] {
    return this.#plan.workloads.filter((workload) => this.#inFlight(workload) > 0);
  }

  get #hasOpenLoops(): boolean {
    return this.#plan.rates.length > 0;
  }

  #inFlight(workload: Workload): number {
    const { batches, callers } = this.#plan;
    const wanted = { batches, callers, hot: callers, one: 1 }[workload];
    return Math.min(wanted, this.system.inFlightMax?.[workload] ?? wanted);
  }

  async #awake(work: (session: PeerSession) => Promise<void>): Promise<void> {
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
    // Don't pause servers that are being shut down.
    this.#signal.throwIfAborted();
    signalAll(this.system.pids, 'SIGSTOP');
  }

  async #disconnect(): Promise<void> {
    const session = this.#session;
    this.#session = null;
    await session?.close();
  }

  async #run(session: PeerSession, workload: Workload): Promise<PeerRun> {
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
      ...runUsage({ before, settled, sealed }, loop.seconds),
    };
  }

  #read(): UsageSample {
    const threads = this.system.threadUsage?.();
    return { ...usageOf(this.system.pids), threads, atMs: performance.now() };
  }

  /**
   * Saturates the system with `workload` for `seconds`. Only the callers that measure latency check
   * the time to stop.
   */
  async #closedLoop(
    session: PeerSession,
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

  async #openLoops(session: PeerSession, seconds: number): Promise<OpenRun[]> {
    const send = async (number: number): Promise<void> => {
      const accepted = await session.bookOne(this.#payments.between, number);
      this.#accepted += accepted;
    };
    const cpuUs = (): number => usageOf(this.system.pids).serverCpuUs;
    const runs = await runOpenLoops({ rates: this.#plan.rates, seconds, send, cpuUs });
    await session.settle();
    return runs;
  }

  /** Returns the number of cores that all servers use together without any load. */
  async #watchIdle(seconds: number): Promise<number> {
    const before = this.#read();
    await sleep(seconds * 1_000, null, { signal: this.#signal });
    const after = this.#read();
    return (after.serverCpuUs - before.serverCpuUs) / 1_000 / (after.atMs - before.atMs);
  }
}
