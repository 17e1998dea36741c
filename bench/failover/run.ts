import { setTimeout as sleep } from 'node:timers/promises';
import type { Topology } from '../../client/index.ts';
import { Told } from '../../live/checks/told.ts';
import { Checks, named } from '../../live/checks/told-checks.ts';
import { isAnswered } from '../../live/drill/answers.ts';
import {
  type Engine,
  type EngineOptions,
  type Setup,
  withEngine,
} from '../../live/drill/engine.ts';
import { type Goal, settle } from '../../live/drill/settle.ts';
import { until } from '../../live/until.ts';
import { Outcome } from '../../sim/load/request-log.ts';
import type { FaultSeen } from '../../sim/plan/plan.ts';
import { watchExits } from '../server-exit.ts';
import { Draw } from './draw.ts';
import { aim, type Blow } from './faults.ts';
import { type Asked, longestGapMs, slowestMs } from './gaps.ts';
import { type FaultKind, planRound, type Round } from './plan.ts';
import type { FailoverReport, RoundReport } from './report.ts';
import { ACCOUNTS_PER_UNIT, Transfers } from './transfers.ts';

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
const PATIENCE_MS = 2_500;
const FLOWING_MS_MAX = 30_000;
const WELL_MS_MAX = 6_000;
const POLL_MS = 10;

/**
 * Injects rounds of faults into real server processes under load, measures the interruptions, and
 * checks the ledger after each round.
 */
export function benchFailover(options: FailoverOptions): Promise<FailoverReport> {
  const { seed, units } = options;
  const load = { accounts: units * ACCOUNTS_PER_UNIT, patienceMs: PATIENCE_MS };
  const setup: Setup = { seed, units, load, topology: '1-1-1', weights: '1:1:0' };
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
  readonly #engine: Engine;
  readonly #transfers: Transfers;
  readonly #told = new Told();
  readonly #checks: Checks;
  #unknownResolved = 0;

  constructor(options: FailoverOptions, engine: Engine) {
    this.#options = options;
    this.#engine = engine;
    this.#transfers = new Transfers(engine.load.accounts);
    this.#checks = new Checks(engine.cluster, this.#told);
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
    this.#engine.checkSeen();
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
      wrong: named(wrong),
    };
  }

  async #round(round: Round): Promise<RoundReport> {
    const engine = this.#engine;
    const { load, views } = engine;
    const firstRow = load.requests.count;
    const knownBefore = this.#told.acknowledged.size;
    await this.#startLoad(round);
    const before = views.all;
    const { text, blows, lostZones, affected } = aim(round, views.leading);
    const seen = await this.#strike(blows);
    await sleep(AFTER_MS);
    const window = { fromMs: seen[0]![0]!.atMs, toMs: engine.nowMs() };
    load.stop();
    await this.#settle('answered');
    const zones = engine.cluster.servers.map(({ zone }, client) => {
      const asked = this.#askedBy(client, firstRow);
      return {
        zone,
        lost: lostZones.includes(zone),
        gapMs: Math.round(longestGapMs(asked, affected, window)),
        slowestMs: Math.round(slowestMs(asked, affected)),
      };
    });
    const { resolved, errors } = await load.resolve(firstRow);
    this.#unknownResolved += resolved;
    const levelMs = Math.round(await views.untilLevel());
    const elections = electionsBetween(before, views.all, affected);
    const wrong = [...this.#takeFindings(), ...errors, ...(await this.#check(firstRow))];
    // A step without a duration is a drain, and `strike` has waited for it to take effect.
    const happened = seen.every((all, i) => blows[i]!.forMs === null || all.some(({ bit }) => bit));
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
      wrong: named(wrong),
    };
  }

  /** Starts the round's load, and returns when the fault is due and every unit has a leader. */
  async #startLoad({ number, leadMs }: Round): Promise<void> {
    const { seed, units, perSecond } = this.#options;
    const { cluster, load, views } = this.#engine;
    const firstRow = load.requests.count;
    // A client sticks to the server that it failed over to, so use new ones that start at their own
    // zones.
    load.replaceClients();
    const draw = new Draw(seed, `load ${number}`);
    load.start(this.#transfers.traffic(this.#engine.nowMs(), perSecond, draw));
    await until('answers from all units', FLOWING_MS_MAX, () => {
      views.throwIfStopped();
      return cluster.servers.every((_, client) => {
        const answered = this.#askedBy(client, firstRow).filter((one) => one.answeredMs !== null);
        return new Set(answered.flatMap((one) => one.units)).size === units;
      });
    });
    // A server is unhealthy for 3 s after a pause, and a fault in that time would be a double
    // fault. On an overloaded machine it may stay unhealthy, so the wait is bounded.
    const untilMs = this.#engine.nowMs() + WELL_MS_MAX;
    const isUnwell = async () => (await views.look()).some(({ ailment }) => ailment !== '');
    while ((await isUnwell()) && this.#engine.nowMs() < untilMs) await sleep(POLL_MS);
    await sleep(leadMs);
    await until('a leader of every unit', FLOWING_MS_MAX, async () => {
      views.throwIfStopped();
      await views.look();
      return views.leading.flatMap(({ leads }) => leads).length === units;
    });
  }

  /**
   * Injects the round's faults step by step, and returns when they are healed and all servers are
   * ready.
   */
  async #strike(blows: readonly Blow[]): Promise<FaultSeen[][]> {
    const seen: FaultSeen[][] = [];
    for (const { faults, forMs, thenMs = 0 } of blows) {
      seen.push(await this.#engine.faults.strike(faults, forMs));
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
    const ids = load.tell(this.#told, firstRow);
    return [...wrong, ...(await this.#checks.compare(ids)), ...(await this.#checks.askAgain(ids))];
  }

  #askedBy(client: number, firstRow: number): Asked[] {
    const { load } = this.#engine;
    const { requests, accounts } = load;
    const rows = load.rows(firstRow).filter((row) => requests.client[row] === client);
    return rows.map((row) => ({
      units: [requests.unit[row]!, accounts.unitOf[requests.credit[row]!]!],
      dueMs: requests.dueMs[row]!,
      answeredMs: isAnswered(requests.outcome[row]!) ? requests.answeredMs[row]! : null,
    }));
  }

  async #settle(goal: Goal): Promise<void> {
    this.#engine.findings.push(...(await settle(this.#engine, [goal])).findings);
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
