import { EvenkeelError } from '../../server/core/error.ts';
import { BooksFolder } from '../books/folder.ts';
import type { AcknowledgedProof, Checker, Finding } from '../check/checker.ts';
import { EventDelivery } from '../check/event-delivery.ts';
import {
  acknowledgedProof,
  CHECKERS,
  type CheckedRun,
  LIVENESS,
  moneyProofs,
  runToRecovery,
  SafetyWatch,
} from '../check/index.ts';
import { ANSWERS_CHECK, probeServers } from '../check/probe-servers.ts';
import { PromotionWatch } from '../check/promotion-watch.ts';
import { loseIdleLeader } from '../check/settle.ts';
import { spareCheckers } from '../check/spare-units.ts';
import { oneLeader, promisesKept } from '../check/watch-checkers.ts';
import { rolesOf } from '../drills/roles.ts';
import { type RunningLoad, startLoad } from '../load/load.ts';
import { countResolvingChains } from '../load/resolving-chains.ts';
import { TrialBalances } from '../load/trial-balances.ts';
import { FaultInjector } from '../plan/apply/injector.ts';
import { clusterOf, hasLayout } from '../plan/cluster.ts';
import { mayDiverge, SWARM } from '../plan/draw.ts';
import { isAdminOp } from '../plan/faults.ts';
import { isAboutCities, type RunPlan } from '../plan/plan.ts';
import { COSTS } from '../world/costs.ts';
import { withoutEntropy } from '../world/no-entropy.ts';
import { World } from '../world/world.ts';
import { BooksCoverage } from './books-coverage.ts';
import { applyLayout, runUntilPlaced } from './cluster-setup.ts';
import { skipIdle } from './idle.ts';
import { DIVERGED, ENDED_OVER_UNITS, UNDETECTABLE_LOSS } from './rare-paths.ts';
import type { RunRecord } from './record.ts';
import { RunRecorder } from './recorder.ts';
import { booksSettings, ledgerOptions, serverSettings } from './settings.ts';

export interface RunProgress {
  readonly phase: 'starting' | 'under load' | 'settling' | 'checking';
  /** Simulated time since the start of the load. */
  readonly atMs: number;
  readonly requests: number;
}

/**
 * Interval at which the simulated auditor requests a trial balance. It is shorter in the brief
 * random runs (swarm) than in scripted scenarios (drills).
 */
const BALANCE_MS = { swarm: 200, drill: 5_000 } as const;
const SLICE_MS = 1_000;
/** Interval at which a run that skips idle time checks whether the cluster is idle. */
const IDLE_SLICE_MS = 100;
const IDLE_SLICES = 50;
const CUT_OFF_POLL_MS = 100;
/**
 * Time, after all faults have ended, within which a failover to the surviving server that is still
 * in progress must finish.
 */
const PROMOTED_MS = 10_000;
/** Time, after all faults have ended, within which servers must notice that they have diverged. */
const DIVERGED_MS = 1_500;

/**
 * Simulates a plan from start to end, runs all checks, and returns the record. It is deterministic:
 * the plan alone decides everything.
 */
export function runPlan(plan: RunPlan): RunRecord {
  const run = stepPlan(plan);
  for (;;) {
    const step = run.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Runs a plan like runPlan, but yields its progress about once per simulated second, so that the
 * caller can display it or abort.
 */
export function* stepPlan(plan: RunPlan): Generator<RunProgress, RunRecord> {
  yield { phase: 'starting', atMs: 0, requests: 0 };
  const folder = new BooksFolder();
  try {
    const run = withoutEntropy(() => new Run(plan, folder));
    if (yield* run.underLoad()) {
      yield run.progress('settling');
      if (run.settle()) {
        yield* run.check();
        run.probeServers();
        run.loseIdleLeader();
      }
    }
    return run.record();
  } catch (error) {
    throw withFilesHint(error);
  } finally {
    folder.remove();
  }
}

class Run {
  readonly #plan: RunPlan;
  readonly #world: World;
  readonly #load: RunningLoad;
  readonly #balances: TrialBalances;
  readonly #delivery: EventDelivery;
  readonly #faults: FaultInjector;
  readonly #watch = new SafetyWatch();
  readonly #booksCoverage = new BooksCoverage();
  readonly #cities: PromotionWatch | null;
  readonly #recorder: RunRecorder;
  readonly #findings: Finding[] = [];
  readonly #checksMade: Record<string, number> = {};
  /** Result of looking up all acknowledged transfers. Null until that check has run. */
  #acknowledged: AcknowledgedProof | null = null;

  /**
   * Starts the cluster, waits until every unit is led by its preferred server, and then starts the
   * load and schedules the faults.
   */
  constructor(plan: RunPlan, folder: BooksFolder) {
    this.#plan = plan;
    const recorder = new RunRecorder({
      units: plan.units,
      nowMs: () => world.scheduler.nowUs / 1_000,
      termOf: (server, unit) => world.host(server).server?.unit(unit)?.group.raft.term ?? 0,
    });
    this.#recorder = recorder;
    const { layout, copies, consensus, ...places } = clusterOf(plan);
    const world: World = new World({
      seed: plan.seed,
      units: plan.units,
      spareUnits: plan.spareUnits,
      ...places,
      // A cluster that is founded with a replica count places its units by itself.
      ...(layout === undefined && copies !== undefined && { copies }),
      ...(typeof plan.topology !== 'string' && { farCity: rolesOf(plan).farCity }),
      ...ledgerOptions(plan),
      server: { ...serverSettings(plan), ...consensus },
      books: { ...booksSettings(plan), folder, coverage: this.#booksCoverage },
      costs: COSTS,
      ...(plan.cores !== undefined && { sharedCores: plan.cores }),
      watch: this.#watch,
      log: (_timeUs, server, level, text) => recorder.logged(server, level, text),
      ended: (server) => recorder.processEnded(server),
    });
    this.#world = world;
    this.#watch.onCampaign = (unit, term, server) => recorder.campaigns(unit, term, server);
    this.#faults = new FaultInjector(world, plan.seed, plan.faults);
    world.start();
    if (hasLayout(layout)) applyLayout(world, layout, copies!);
    runUntilPlaced(world, plan.survives, plan.arbiter);
    this.#load = startLoad(world, plan);
    const everyMs = plan.drill === SWARM ? BALANCE_MS.swarm : BALANCE_MS.drill;
    this.#balances = new TrialBalances(world, everyMs);
    this.#delivery = new EventDelivery(world);
    const cities = isAboutCities(plan)
      ? new PromotionWatch(plan, world, this.#load, this.#watch)
      : null;
    this.#cities = cities;
    this.#faults.promotion.events = cities && {
      refused: (host, code, text) => cities.refused(host, code, text),
      promoted: (survivor, cut) => {
        recorder.promoted(survivor.self);
        cities.promoted(survivor, cut);
      },
    };
    recorder.start();
    this.#faults.schedule();
    this.#pollCutOff();
  }

  /**
   * Simulates the load phase, and then stops the load and heals the faults. Returns false if a
   * server threw, after which the rest of the run would be meaningless.
   */
  *underLoad(): Generator<RunProgress, boolean> {
    const plan = this.#plan;
    const { durationMs } = plan;
    while (this.#nowMs < durationMs) {
      yield this.progress('under load');
      const step = () => {
        if (plan.load.shape === 'bank day') this.#runBusy(durationMs);
        else this.#runTo(Math.min(durationMs, this.#nowMs + SLICE_MS));
      };
      if (!this.#simulate(step)) return false;
    }
    this.#load.stop();
    this.#balances.stop();
    this.#faults.heal();
    return true;
  }

  #runTo(toMs: number): void {
    this.#world.scheduler.run(this.#load.startUs + toMs * 1_000);
  }

  /**
   * Simulates a few seconds of activity, at most until `endMs`, and skips the idle time in between.
   */
  #runBusy(endMs: number): void {
    for (let slices = 0; slices < IDLE_SLICES && this.#nowMs < endMs; slices += 1) {
      skipIdle(this.#world, this.#load, this.#load.startUs + endMs * 1_000);
      this.#runTo(Math.min(endMs, this.#nowMs + IDLE_SLICE_MS));
    }
  }

  /**
   * Lets the cluster recover. Returns false if the checks can't follow, because a server threw, or
   * a rollback has lost committed entries.
   */
  settle(): boolean {
    if (mayDiverge(this.#plan)) {
      if (!this.#simulate(() => this.#world.scheduler.runMs(DIVERGED_MS))) return false;
      if (this.#hasDiverged || this.#watch.rollbacks.isLossUndetectable) return false;
    }
    return this.#simulate(() => {
      this.#endPromotion();
      const { findings, checked } = runToRecovery(this.#checked);
      this.#findings.push(...findings);
      this.#checksMade[LIVENESS] = checked;
    });
  }

  get #hasDiverged(): boolean {
    return this.#world.hosts.some(({ server }) => (server?.history.diverged.size ?? 0) > 0);
  }

  #endPromotion(): void {
    const { scheduler } = this.#world;
    const isOver = () => this.#faults.promotion.state !== 'under way';
    if (!isOver()) scheduler.runMs(PROMOTED_MS, isOver);
    if (!isOver()) throw new Error(`the promotion has not ended within ${PROMOTED_MS} ms`);
    this.#load.switchAllClients();
  }

  *check(): Generator<RunProgress, void> {
    const run = this.#checked;
    // A server whose rollback nobody can detect may vote twice in a term. All else must still hold.
    const excused: readonly unknown[] = mayDiverge(this.#plan) ? [oneLeader, promisesKept] : [];
    const checkers: readonly Checker[] = [
      ...CHECKERS,
      this.#delivery,
      ...spareCheckers(this.#plan),
      ...(this.#cities?.checkers ?? []),
    ];
    for (const checker of checkers) {
      if (checker.appliesTo?.(run) === false || excused.includes(checker)) continue;
      yield this.progress('checking');
      const { findings, checked, acknowledged } = withoutEntropy(() => checker.check(run));
      this.#findings.push(...findings);
      this.#checksMade[checker.name] = checked;
      if (acknowledged !== undefined) this.#acknowledged = acknowledged;
    }
  }

  probeServers(): void {
    this.#simulate(() => {
      const { findings, checked } = probeServers(this.#world, this.#load.accounts);
      this.#findings.push(...findings);
      this.#checksMade[ANSWERS_CHECK] = (this.#checksMade[ANSWERS_CHECK] ?? 0) + checked;
    });
  }

  /**
   * In a random (swarm) run, kills a leader's zone and checks that the others take over. It comes
   * last because the zone is never restored, and is skipped after any finding, which might itself
   * prevent an election.
   */
  loseIdleLeader(): void {
    if (this.#plan.drill !== SWARM || this.#findings.length > 0) return;
    this.#simulate(() => void this.#findings.push(...loseIdleLeader(this.#world)));
    if (this.#findings.length === 0) this.probeServers();
  }

  record(): RunRecord {
    const { scheduler, places } = this.#world;
    return {
      mode: 'simulated',
      plan: this.#plan,
      runHash: scheduler.runHash,
      loadEndedMs: this.#plan.durationMs,
      endedMs: this.#nowMs,
      servers: places.map(({ id, zone }) => ({ id, zone })),
      requests: this.#load.log,
      leaders: this.#recorder.leaders,
      candidacies: this.#recorder.candidacies,
      faults: this.#faults.records,
      log: this.#recorder.log,
      findings: this.#findings,
      checksMade: this.#checksMade,
      coverage: {
        ...this.#recorder.coverage,
        ...this.#booksCoverage.counts,
        [ENDED_OVER_UNITS]: countResolvingChains(this.#load),
        [DIVERGED]: Number(this.#hasDiverged),
        [UNDETECTABLE_LOSS]: Number(!this.#hasDiverged && this.#watch.rollbacks.isLossUndetectable),
        ...this.#cities?.coverage,
        ...this.#faults.archiving.coverage(this.#load.requests),
      },
      acknowledged: this.#acknowledged ?? acknowledgedProof(this.#world, this.#load),
      money: moneyProofs(this.#world),
      ...(this.#cities && { cities: this.#cities.summary }),
    };
  }

  progress(phase: RunProgress['phase']): RunProgress {
    return { phase, atMs: this.#nowMs, requests: this.#load.requests.count };
  }

  get #checked(): CheckedRun {
    return {
      world: this.#world,
      load: this.#load,
      watch: this.#watch,
      timing: this.#watch.times.timing(this.#plan, this.#load.startUs),
      balances: this.#balances,
      isFaultFree: this.#plan.faults.length === 0,
      hasOnlyCommands: this.#plan.faults.every(({ what }) => isAdminOp(what)),
      leaderChanges: this.#recorder.leaders.filter(({ atMs }) => atMs > 0).map(({ unit }) => unit),
    };
  }

  get #nowMs(): number {
    return (this.#world.scheduler.nowUs - this.#load.startUs) / 1_000;
  }

  /**
   * Every 100 ms, lets each server check whether it is cut off from its peers, as a real server
   * does, and updates the checks of replica moves, of watches and of disaster failover.
   */
  #pollCutOff(): void {
    this.#world.followRegistry();
    this.#watch.moves.decided(this.#world.topology);
    for (const host of this.#world.machines) host.sendClientsAwayIfCutOff();
    this.#delivery.poll();
    this.#cities?.poll();
    this.#world.scheduler.after(CUT_OFF_POLL_MS * 1_000, 'cut off?', () => this.#pollCutOff());
  }

  /**
   * Runs `step` with real clocks and randomness disabled, and returns whether it succeeded. An
   * exception becomes a finding, because the servers' assertions are part of the test.
   */
  #simulate(step: () => void): boolean {
    try {
      withoutEntropy(step);
      return true;
    } catch (error) {
      this.#findings.push({
        check: 'no server breaks',
        text: (error as Error).stack ?? String(error),
      });
      return false;
    }
  }
}

/**
 * Adds advice on `ulimit -n` to an error that too many open files may have caused, and returns
 * other errors unchanged. SQLite does not name that cause, and each replica keeps about 5 files
 * open.
 */
function withFilesHint(cause: unknown): unknown {
  const { code, message } = cause as NodeJS.ErrnoException;
  if (code !== 'SQLITE_CANTOPEN' && code !== 'EMFILE') return cause;
  const text = `the simulator can't open its temporary files: ${message}; each replica needs about five, so raise the limit with 'ulimit -n'`;
  return new EvenkeelError('disk_failed', text, { cause });
}
