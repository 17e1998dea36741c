import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../client/index.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import {
  acknowledgedProof,
  CHECKERS_OF_BOOKS,
  CHECKERS_OF_HISTORY,
  type CheckedBooks,
  type CheckedHistory,
  LIVENESS,
  moneyProofs,
} from '../../sim/check/index.ts';
import { measureLoss } from '../../sim/check/promotion-loss.ts';
import { SteadyArrivals } from '../../sim/load/arrivals.ts';
import { mixOf } from '../../sim/load/mix.ts';
import { clusterOf, initialTopology, unplaced } from '../../sim/plan/cluster.ts';
import { isAboutCities, type RunPlan } from '../../sim/plan/plan.ts';
import type { PromotionSummary, RunRecord } from '../../sim/run/record.ts';
import { Random } from '../../sim/world/random.ts';
import { unitPlacements } from '../../tools/cluster/unit-placements.ts';
import type { ProgressLine } from '../../tools/terminal/progress.ts';
import { until } from '../until.ts';
import { checkRecomputed, LiveBooks, RECOMPUTED } from './books.ts';
import { type DrillEngine, type EngineOptions, NO_SERVER_BREAKS, withEngine } from './engine.ts';
import { checkIdempotency, SAME_ANSWER } from './idempotency.ts';
import { readLogs, replayEvents, type ServerEvent } from './logs.ts';
import { awaitRecovery, unsettledUnits } from './settle.ts';

const LEADERS_MS_MAX = 600_000;
const POLL_MS = 50;
/** Pause between polls of each server's state. */
const VIEW_POLL_MS = 100;
/**
 * Timeout for a poll of a server's state. A server that doesn't answer in time keeps its last
 * reported state.
 */
const ANSWER_MS_MAX = 400;
const POLL_TIMEOUTS = {
  retryWindowMs: ANSWER_MS_MAX,
  stallTimeoutMs: ANSWER_MS_MAX,
  silenceTimeoutMs: ANSWER_MS_MAX,
};
const PROGRESS_MS = 1_000;
/**
 * Minimum idle time before the load starts, so that the warm-up's transfers can be recognized by
 * their timestamps.
 */
const QUIET_MS = 100;
const ATTEMPTS_MAX = 3;
const RULE_MS_MAX = 120_000;
const NO_LOSS = { lost: 0, rpoMs: 0, refusedAgain: 0, twoBanksMs: 0 };

type Proofs = Pick<RunRecord, 'acknowledged' | 'money' | 'cities'>;

export interface LiveOptions extends Omit<EngineOptions, 'onWait'> {
  readonly progress: ProgressLine;
  /**
   * URL of the bucket that breaks ties between two cities (the arbiter), for a plan that has one.
   */
  readonly arbiter?: string | undefined;
}

/**
 * Runs a drill plan against real server processes on this machine, and returns the record of the
 * run.
 */
export function runLive(
  given: RunPlan,
  { progress, arbiter, ...options }: LiveOptions,
): Promise<RunRecord> {
  // A new cluster of three servers has the default layout without ever recording a placement.
  const plan = { ...given, topology: unplaced(given.topology) };
  progress.step(`${plan.drill}: starting ${clusterOf(plan).servers.length} servers`);
  const onWait = (text: string) => progress.update(text);
  return withEngine({ ...plan, pollOptions: POLL_TIMEOUTS }, { ...options, onWait }, (engine) =>
    new LiveRun(plan, engine, progress).record(arbiter),
  );
}

class LiveRun {
  readonly #plan: RunPlan;
  readonly #engine: DrillEngine;
  readonly #progress: ProgressLine;
  readonly #healing = new AbortController();
  readonly #ended: ServerEvent[] = [];
  #startEpochMs = Number.NaN;

  constructor(plan: RunPlan, engine: DrillEngine, progress: ProgressLine) {
    this.#plan = plan;
    this.#engine = engine;
    this.#progress = progress;
    engine.cluster.once('stopping', () => this.#healing.abort());
    engine.cluster.on('exit', ({ id }) => {
      this.#ended.push({ server: id, epochMs: Date.now(), line: null });
    });
  }

  async record(arbiter: string | undefined): Promise<RunRecord> {
    await this.#start(arbiter);
    await this.#underLoad();
    this.#progress.step(
      'settling: waiting until all servers run, all requests are answered, leaders are back in their zones and books agree',
    );
    await this.#awaitSwitchover();
    this.#engine.recordCheck(LIVENESS, await awaitRecovery(this.#engine));
    this.#progress.step('comparing all that was acknowledged with the books of every server');
    const proofs = await this.#checkBooks();
    this.#checkReported();
    const endedMs = this.#engine.nowMs();
    this.#progress.step('stopping, and recomputing the books from their rows');
    const books = this.#books;
    await this.#engine.cluster.stop();
    this.#engine.recordCheck(RECOMPUTED, checkRecomputed(books));
    this.#progress.done();
    return this.#recordOf(endedMs, proofs);
  }

  get #books(): ConstructorParameters<typeof LiveBooks>[0] {
    const { members, views } = this.#engine;
    const places = views.all.length === 0 ? [] : unitPlacements(views.all);
    const holds = (id: number, unit: number): boolean =>
      members.length === 1 || (places[unit - 1]?.holders.includes(id) ?? true);
    return { servers: members, units: this.#plan.units, holds };
  }

  async #start(arbiter: string | undefined): Promise<void> {
    const {
      seed,
      durationMs,
      load: { perSecond },
    } = this.#plan;
    const { load, views } = this.#engine;
    const { survives, ...founded } = this.#plan;
    views.poll(VIEW_POLL_MS);
    await this.#awaitLeaders(initialTopology(founded));
    if (survives !== undefined) await this.#surviveCity(arbiter);
    await load.createAccounts();
    this.#progress.step('warming up');
    await load.warmUp(perSecond);
    // On a busy machine, leaders may have moved during the warm-up.
    await this.#awaitLeaders();
    await sleep(2 * QUIET_MS);
    this.#engine.resetClock();
    this.#startEpochMs = Date.now();
    load.start({
      arrivals: new SteadyArrivals(new Random(seed, 'arrivals'), perSecond, durationMs),
      mix: mixOf(this.#plan, load.accounts, load.requests),
    });
  }

  async #surviveCity(arbiter: string | undefined): Promise<void> {
    const { operator, views, members } = this.#engine;
    this.#progress.step('making commits need two cities');
    await operator.client.survive('city', { arbiter });
    const hasRule = (view: Topology) =>
      view.units.every(({ hasCopy, survives }) => !hasCopy || survives === 'city') &&
      (arbiter === undefined || view.arbiter?.state === 'both');
    await until('all units to commit in two cities', RULE_MS_MAX, () => {
      this.#healing.signal.throwIfAborted();
      return views.all.filter(hasRule).length === members.length;
    });
  }

  /**
   * Does nothing unless the drill has promoted a surviving server to found a new cluster. If it
   * has, waits until the old cluster's servers have stopped and all clients use the new one. Then
   * excludes from the checks any reads that may show transfers lost in the failover.
   */
  async #awaitSwitchover(): Promise<void> {
    const { load, findings } = this.#engine;
    const { resending, readResults, requests } = load;
    if (resending === null) return;
    findings.push(...(await awaitRecovery(this.#engine, ['fenced'])).findings);
    await load.callOnce();
    findings.push(...(await awaitRecovery(this.#engine, ['followed'])).findings);
    const answeredNs = (row: number) =>
      BigInt(this.#startEpochMs + Math.ceil(requests.answeredMs[row]!) + 1) * 1_000_000n;
    let kept = 0;
    for (const read of readResults)
      if (resending.isCheckable(read, answeredNs(read.row))) readResults[kept++] = read;
    readResults.length = kept;
  }

  #cities(run: CheckedBooks): PromotionSummary {
    const { promotion, load, unfenced } = this.#engine;
    const { promotedMs, refusal } = promotion;
    const { lost, rpoMs, refusedAgain, twoBanksMs } =
      promotedMs === null ? NO_LOSS : measureLoss(run, promotedMs);
    const sentAgain = load.resending?.sentAgain ?? 0;
    return { promotedMs, refusal, lost, rpoMs, sentAgain, refusedAgain, twoBanksMs, unfenced };
  }

  /**
   * Waits until every unit is led by its preferred server. On timeout it throws `unavailable`,
   * because a slow start is not a finding of the drill.
   */
  async #awaitLeaders(resting = this.#engine.resting): Promise<void> {
    for (const startMs = performance.now(); performance.now() < startMs + LEADERS_MS_MAX;) {
      const away = unsettledUnits(resting, this.#engine.views);
      if (away.length === 0) return;
      this.#healing.signal.throwIfAborted();
      const led = this.#plan.units - away.length;
      const text = `waiting for the leader of unit ${away[0]} to return to its zone, ${led} of ${this.#plan.units} have`;
      this.#progress.update(text);
      await sleep(POLL_MS);
    }
    throw new EvenkeelError(
      'unavailable',
      `not all leaders were in their preferred zones after ${LEADERS_MS_MAX / 60_000} minutes, before any fault; the timeouts under 'consensus' must be well above the round-trip times`,
    );
  }

  async #underLoad(): Promise<void> {
    const { drill, durationMs } = this.#plan;
    this.#progress.step(`${drill}: under load`);
    const faults = this.#engine.faults.run(this.#plan.faults, this.#healing.signal);
    while (this.#engine.nowMs() < durationMs) {
      this.#healing.signal.throwIfAborted();
      await sleep(Math.min(PROGRESS_MS, Math.max(1, durationMs - this.#engine.nowMs())));
      const { requests, unanswered } = this.#engine.load;
      this.#progress.update(
        `${drill}: under load, ${seconds(this.#engine.nowMs())} of ${seconds(durationMs)} s, ${requests.count} requests, ${unanswered} unanswered`,
      );
    }
    this.#engine.load.stop();
    this.#healing.abort();
    await faults;
    await this.#engine.faults.heal();
  }

  /**
   * Runs the safety checks on the servers' SQLite books. Retries, up to `ATTEMPTS_MAX` attempts, if
   * the books changed meanwhile, because failure detection and elections may still add entries.
   */
  async #checkBooks(): Promise<Proofs> {
    for (let attempt = 1; ; attempt += 1) {
      const books = new LiveBooks(this.#books);
      try {
        const { world } = books;
        const run = { world, load: this.#engine.load, timing: this.#timing() };
        const results = [...CHECKERS_OF_BOOKS, ...CHECKERS_OF_HISTORY]
          .filter((checker) => checker.appliesTo?.(run) !== false)
          .map((checker) => ({ name: checker.name, ...checker.check(run) }));
        const acknowledged = acknowledgedProof(world, this.#engine.load);
        const money = moneyProofs(world);
        if (books.isQuiet || attempt === ATTEMPTS_MAX) {
          for (const result of results) this.#engine.recordCheck(result.name, result);
          return {
            acknowledged,
            money,
            ...(isAboutCities(this.#plan) && { cities: this.#cities(run) }),
          };
        }
      } finally {
        books.close();
      }
      await awaitRecovery(this.#engine);
    }
  }

  /**
   * Returns the mapping from booking timestamps to drill time, for the history checks. All servers
   * share this machine's clock.
   */
  #timing(): CheckedHistory['timing'] {
    const startNs = BigInt(this.#startEpochMs) * 1_000_000n;
    return {
      doClocksAgree: true,
      bookedMs(_unit, rowTimestamp) {
        const ms = Number(rowTimestamp - startNs) / 1_000_000;
        return ms < -QUIET_MS ? null : Math.max(0, ms);
      },
    };
  }

  #checkReported(): void {
    this.#engine.checkReported();
    if (this.#plan.load.repeats > 0)
      this.#engine.recordCheck(SAME_ANSWER, checkIdempotency(this.#engine.load.requests));
    this.#engine.checksMade[NO_SERVER_BREAKS] = this.#engine.cluster.servers.length;
  }

  #recordOf(endedMs: number, proofs: Proofs): RunRecord {
    const span = { startMs: this.#startEpochMs, endMs: this.#startEpochMs + endedMs };
    const events = [...readLogs(this.#engine.cluster), ...this.#ended];
    const { successor, promotedMs } = this.#engine.promotion;
    if (successor !== null && promotedMs !== null)
      events.push({
        server: successor.id,
        epochMs: span.startMs + promotedMs,
        line: null,
        isPromoted: true,
      });
    const recorder = replayEvents(events, this.#plan.units, span);
    return {
      mode: 'live',
      plan: this.#plan,
      runHash: null,
      loadEndedMs: this.#plan.durationMs,
      endedMs,
      servers: this.#engine.cluster.servers.map(({ id, zone }) => ({ id, zone })),
      requests: this.#engine.load.requests.log(),
      leaders: recorder.leaders,
      candidacies: recorder.candidacies,
      faults: this.#engine.faults.seen,
      log: recorder.log,
      findings: this.#engine.findings,
      checksMade: this.#engine.checksMade,
      coverage: recorder.coverage,
      ...proofs,
    };
  }
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(0);
}
