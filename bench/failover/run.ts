import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../client/index.ts';
import { ClientResults } from '../../live/checks/client-results.ts';
import { firstProblems, ResultChecks } from '../../live/checks/result-checks.ts';
import {
  type DrillEngine,
  type DrillSetup,
  type EngineOptions,
  withEngine,
} from '../../live/drill/engine.ts';
import { awaitRecovery, type SettleGoal } from '../../live/drill/settle.ts';
import { until } from '../../live/until.ts';
import { isServed, Outcome } from '../../sim/load/request-log.ts';
import type { FaultRecord } from '../../sim/plan/plan.ts';
import { watchExits } from '../server-exit.ts';
import { aimFault, type FaultStep } from './faults.ts';
import { longestGapMs, slowestMs, type TransferTiming } from './gaps.ts';
import { type FailoverRound, type FaultKind, planRound } from './plan.ts';
import type { FailoverReport, RoundReport } from './report.ts';
import { SeededRng } from './seeded-rng.ts';
import { ACCOUNTS_PER_UNIT, FailoverLoad } from './transfers.ts';

export interface FailoverOptions extends EngineOptions {
  readonly units: number;
  readonly rounds: number;
  readonly seed: number;
  /**
   * Number of the first round. A round depends only on the seed and its number, so it can be
   * repeated alone.
   */
  readonly from: number;
  readonly kinds: readonly FaultKind[];
  /** Transfers per second that each zone's client sends. */
  readonly perSecond: number;
  readonly onRound: (round: RoundReport) => void;
  readonly progress: (text: string) => void;
}

/**
 * How long the load continues after a fault is healed, because recovery must not disturb clients
 * either.
 */
const AFTER_MS = 500;
/**
 * Time after which clients give up on a transfer. It is short, so that some outcomes stay unknown
 * and have to be resolved later.
 */
const GIVE_UP_MS = 2_500;
const FLOWING_MS_MAX = 30_000;
const HEALTHY_MS_MAX = 6_000;
const POLL_MS = 10;

/**
 * Injects rounds of faults into real server processes under load, measures the interruptions, and
 * checks the ledger after each round.
 */
export function benchFailover(options: FailoverOptions): Promise<FailoverReport> {
  const { seed, units } = options;
  const load = { accounts: units * ACCOUNTS_PER_UNIT, patienceMs: GIVE_UP_MS };
  const setup: DrillSetup = { seed, units, load, topology: '1-1-1', weights: '1:1:0' };
  options.progress('starting three zones');
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  return withEngine(setup, { ...options, signal }, (engine) => {
    watchExits(engine.cluster, signal, (error) => failure.abort(error));
    return new Rounds(options, engine).run();
  });
}

class Rounds {
  readonly #options: FailoverOptions;
  readonly #engine: DrillEngine;
  readonly #transfers: FailoverLoad;
  readonly #told = new ClientResults();
  readonly #checks: ResultChecks;
  #unknownResolved = 0;

  constructor(options: FailoverOptions, engine: DrillEngine) {
    this.#options = options;
    this.#engine = engine;
    this.#transfers = new FailoverLoad(engine.load.accounts);
    this.#checks = new ResultChecks(engine.cluster, this.#told);
  }

  async run(): Promise<FailoverReport> {
    const { rounds: count, from, seed, kinds, units, perSecond, progress } = this.#options;
    const { acknowledged, refused } = this.#told;
    await this.#engine.load.createAccounts();
    this.#engine.resetClock();
    const rounds: RoundReport[] = [];
    for (let number = from; number < from + count; number += 1) {
      const round = await this.#round(planRound(seed, number, kinds));
      rounds.push(round);
      this.#options.onRound(round);
      // Stop at the first failure: later rounds would only obscure which one caused it.
      if (round.wrong.length > 0) break;
    }
    progress('comparing everything that was acknowledged, and the books of all zones');
    const wrong = await this.#checks.compare([...acknowledged.keys(), ...refused]);
    wrong.push(...(await this.#checks.compareSums(this.#transfers.accountIds)));
    this.#engine.checkReported();
    await this.#engine.cluster.stop();
    wrong.push(...this.#checks.checkFiles(), ...this.#takeFindings());
    return {
      seed,
      units,
      perSecond,
      seconds: Math.round(this.#engine.nowMs() / 1_000),
      acknowledged: acknowledged.size,
      refused: refused.size,
      unknownResolved: this.#unknownResolved,
      rounds,
      wrong: firstProblems(wrong),
    };
  }

  async #round(round: FailoverRound): Promise<RoundReport> {
    const engine = this.#engine;
    const { load, views } = engine;
    const firstRow = load.requests.count;
    const knownBefore = this.#told.acknowledged.size;
    await this.#startLoad(round);
    const before = views.all;
    const { text, steps, lostZones, affected } = aimFault(round, views.leading);
    const seen = await this.#strike(steps);
    await sleep(AFTER_MS);
    const window = { fromMs: seen[0]![0]!.atMs, toMs: engine.nowMs() };
    load.stop();
    await this.#settle('answered');
    const zones = engine.cluster.servers.map(({ zone }, client) => {
      const sent = this.#sentBy(client, firstRow);
      return {
        zone,
        lost: lostZones.includes(zone),
        gapMs: Math.round(longestGapMs(sent, affected, window)),
        slowestMs: Math.round(slowestMs(sent, affected)),
      };
    });
    const { resolved, errors } = await load.resolve(firstRow);
    this.#unknownResolved += resolved;
    const levelMs = Math.round(await views.untilCaughtUp());
    const elections = electionsBetween(before, views.all, affected);
    const wrong = [...this.#takeFindings(), ...errors, ...(await this.#check(firstRow))];
    // A step without a duration is a drain, and `inject` has waited for it to take effect.
    const happened = seen.every((all, i) => steps[i]!.forMs === null || all.some(({ bit }) => bit));
    return {
      text,
      bitten: happened && affected.size > 0,
      affected: affected.size,
      failed: resolved + errors.length,
      zones,
      ...round,
      elections,
      acknowledged: this.#told.acknowledged.size - knownBefore,
      levelMs,
      wrong: firstProblems(wrong),
    };
  }

  /** Starts the round's load, and returns when the fault is due and every unit has a leader. */
  async #startLoad({ number, leadMs }: FailoverRound): Promise<void> {
    const { seed, units, perSecond } = this.#options;
    const { cluster, load, views } = this.#engine;
    const firstRow = load.requests.count;
    // A client sticks to the server that it failed over to, so use new ones that start at their own
    // zones.
    load.replaceClients();
    const draw = new SeededRng(seed, `load ${number}`);
    load.start(this.#transfers.traffic(this.#engine.nowMs(), perSecond, draw));
    await until('answers from all units', FLOWING_MS_MAX, () => {
      views.throwIfStopped();
      return cluster.servers.every((_, client) => {
        const answered = this.#sentBy(client, firstRow).filter((one) => one.answeredMs !== null);
        return new Set(answered.flatMap((one) => one.units)).size === units;
      });
    });
    // A server is unhealthy for 3 s after a pause, and a fault in that time would be a double
    // fault. On an overloaded machine it may stay unhealthy, so the wait is bounded.
    const untilMs = this.#engine.nowMs() + HEALTHY_MS_MAX;
    const isUnhealthy = async () => (await views.refresh()).some(({ ailment }) => ailment !== '');
    while ((await isUnhealthy()) && this.#engine.nowMs() < untilMs) await sleep(POLL_MS);
    await sleep(leadMs);
    await until('a leader of every unit', FLOWING_MS_MAX, async () => {
      views.throwIfStopped();
      await views.refresh();
      return views.leading.flatMap(({ leads }) => leads).length === units;
    });
  }

  /**
   * Injects the round's faults step by step, and returns when they are healed and all servers are
   * ready.
   */
  async #strike(steps: readonly FaultStep[]): Promise<FaultRecord[][]> {
    const seen: FaultRecord[][] = [];
    for (const { faults, forMs, thenMs = 0 } of steps) {
      seen.push(await this.#engine.faults.inject(faults, forMs));
      await sleep(thenMs);
    }
    await this.#settle('ready');
    await this.#engine.faults.heal();
    await this.#settle('restored');
    return seen;
  }

  /**
   * Checks the responses from request number `firstRow` on against their expected outcomes, and
   * against what every zone returns. Returns the problems.
   */
  async #check(firstRow: number): Promise<string[]> {
    const { load } = this.#engine;
    const { debit } = load.requests;
    const wrong = load.rows(firstRow).flatMap((row) => {
      const mustFail = this.#transfers.mustFail(debit[row]!);
      if (load.requests.outcome[row] !== (mustFail ? Outcome.ok : Outcome.refused)) return [];
      return [`${load.answerText(row)}, and had to be ${mustFail ? 'refused' : 'booked'}`];
    });
    const ids = load.recordInto(this.#told, firstRow);
    return [
      ...wrong,
      ...(await this.#checks.compare(ids)),
      ...(await this.#checks.resendSample(ids)),
    ];
  }

  #sentBy(client: number, firstRow: number): TransferTiming[] {
    const { load } = this.#engine;
    const { requests, accounts } = load;
    const rows = load.rows(firstRow).filter((row) => requests.client[row] === client);
    return rows.map((row) => ({
      units: [requests.unit[row]!, accounts.unitOf[requests.credit[row]!]!],
      dueMs: requests.dueMs[row]!,
      answeredMs: isServed(requests, row) ? requests.answeredMs[row]! : null,
    }));
  }

  async #settle(goal: SettleGoal): Promise<void> {
    this.#engine.findings.push(...(await awaitRecovery(this.#engine, [goal])).findings);
  }

  #takeFindings(): string[] {
    return this.#engine.findings.splice(0).map(({ check, text }) => `${check}: ${text}`);
  }
}

/** Counts those of `units` whose Raft term has increased. */
function electionsBetween(
  before: readonly Topology[],
  after: readonly Topology[],
  units: ReadonlySet<number>,
): number {
  const termOf = (views: readonly Topology[], unit: number) =>
    Math.max(...views.map((view) => view.units.find(({ id }) => id === unit)?.term ?? 0));
  return [...units].filter((unit) => termOf(after, unit) > termOf(before, unit)).length;
}
