import { setTimeout as sleep } from 'node:timers/promises';
import type { Finding } from '../../sim/check/checker.ts';
import {
  acknowledgedProof,
  CHECKERS_OF_BOOKS,
  type CheckResult,
  LIVENESS,
  moneyProofs,
  noGoingBack,
  oneLeader,
  Watch,
} from '../../sim/check/index.ts';
import type { Plan } from '../../sim/plan/plan.ts';
import type { RunRecord } from '../../sim/run/record.ts';
import { TOPOLOGIES, WEIGHTS, ZONES } from '../../sim/world/topologies.ts';
import type { Progress } from '../../tools/terminal/progress.ts';
import { Views } from '../checks/views.ts';
import { clientsOf } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import { type WithClusterOptions, withCluster } from '../cluster/with-cluster.ts';
import { SAME_ANSWER, sameAnswers } from './answers.ts';
import { LiveBooks, VERIFIED, verified } from './books.ts';
import { LiveFaults } from './faults.ts';
import { LiveLoad } from './load.ts';
import { readLogs, recorded, type Said } from './logs.ts';
import { Operator } from './operator.ts';
import { settle, unitsAway } from './settle.ts';
import { watchView } from './standing.ts';

const POLL_MS = 50;
/** Each server is asked so often how it stands. */
const LOOK_MS = 100;
/** A server that does not say by then how it stands is left out. */
const ANSWER_MS_MAX = 400;
const IMPATIENT = {
  retryWindowMs: ANSWER_MS_MAX,
  stallTimeoutMs: ANSWER_MS_MAX,
  silenceTimeoutMs: ANSWER_MS_MAX,
};
const PROGRESS_MS = 1_000;
const NO_SERVER_BREAKS = 'no server breaks';
const ATTEMPTS_MAX = 3;

type Proofs = Pick<RunRecord, 'acknowledged' | 'money'>;

export interface LiveOptions extends Pick<WithClusterOptions, 'dataDir' | 'command' | 'signal'> {
  readonly progress: Progress;
}

/** Does what a plan says to real processes on this machine, and gives all that was seen. */
export function runLive(plan: Plan, options: LiveOptions): Promise<RunRecord> {
  const { dataDir, command, progress, signal } = options;
  const servers = TOPOLOGIES[plan.topology];
  progress.step(`${plan.drill}: starting ${servers.length} servers`);
  const cluster: WithClusterOptions = {
    dataDir,
    units: plan.units,
    zones: 3,
    serversPerZone: ZONES.map(({ name }) => servers.filter(({ zone }) => zone === name).length),
    leaderWeights: WEIGHTS[plan.weights],
    // The plans are about units in which all servers vote.
    ...(servers.length >= 5 && { overrides: { copies: 5 } }),
    drill: true,
    command,
    onWait: (text) => progress.update(text),
    signal,
  };
  return withCluster(cluster, (started) => new LiveRun(plan, started, progress).record());
}

class LiveRun {
  readonly #plan: Plan;
  readonly #cluster: LocalCluster;
  readonly #progress: Progress;
  readonly #watch = new Watch();
  readonly #views: Views;
  readonly #load: LiveLoad;
  readonly #operator: Operator;
  readonly #faults: LiveFaults;
  readonly #healing = new AbortController();
  readonly #ended: Said[] = [];
  readonly #findings: Finding[] = [];
  readonly #checksMade: Record<string, number> = {};
  #startMs = Number.NaN;
  #startEpochMs = Number.NaN;

  constructor(plan: Plan, cluster: LocalCluster, progress: Progress) {
    this.#plan = plan;
    this.#cluster = cluster;
    this.#progress = progress;
    this.#views = new Views(cluster, IMPATIENT, (view, pid) => watchView(this.#watch, view, pid));
    this.#load = new LiveLoad(cluster, plan);
    const onFailure = (text: string) => this.#findings.push({ check: LIVENESS, text });
    this.#operator = new Operator(clientsOf(cluster)[0]!);
    this.#faults = new LiveFaults({
      cluster,
      views: this.#views,
      operator: this.#operator,
      faults: plan.faults,
      nowMs: () => this.#nowMs(),
      onFailure,
      restartClients: (servers) => this.#load.restartClients(servers),
    });
    cluster.once('stopping', () => {
      this.#healing.abort();
      this.#operator.close();
      this.#load.close();
    });
    cluster.on('exit', ({ id, asked, code, signal }) => {
      this.#ended.push({ server: id, epochMs: Date.now(), line: null });
      const how = signal ?? `code ${code}`;
      if (!asked) this.#findings.push({ check: NO_SERVER_BREAKS, text: `server ${id}: ${how}` });
    });
  }

  async record(): Promise<RunRecord> {
    await this.#start();
    await this.#underLoad();
    this.#progress.step('settling: all servers run, all is answered, leaders go home, books agree');
    this.#made(LIVENESS, await settle(this.#settling));
    this.#progress.step('comparing all that was acknowledged with the books of every server');
    const proofs = await this.#checkBooks();
    this.#checkSeen();
    const endedMs = this.#nowMs();
    this.#progress.step('stopping, and working the books out from their rows');
    await this.#cluster.stop();
    this.#made(VERIFIED, verified(this.#cluster));
    this.#progress.done();
    return this.#recordOf(endedMs, proofs);
  }

  async #start(): Promise<void> {
    await this.#cluster.start();
    this.#views.poll(LOOK_MS);
    await this.#home();
    await this.#load.createAccounts();
    this.#progress.step('warming up');
    await this.#load.warmUp();
    // Leaders may have left home meanwhile on a machine with other work.
    await this.#home();
    this.#startMs = performance.now();
    this.#startEpochMs = Date.now();
    this.#load.start(() => this.#nowMs());
  }

  /**
   * Waits for all leaders to be home, however long that takes, for a slow machine is no finding.
   */
  async #home(): Promise<void> {
    for (;;) {
      const away = unitsAway(this.#plan, this.#views);
      if (away.length === 0) return;
      this.#healing.signal.throwIfAborted();
      const led = this.#plan.units - away.length;
      const text = `waiting for the leader of unit ${away[0]} to go home, ${led} of ${this.#plan.units} are`;
      this.#progress.update(text);
      await sleep(POLL_MS);
    }
  }

  async #underLoad(): Promise<void> {
    const { drill, durationMs } = this.#plan;
    this.#progress.step(`${drill}: under load`);
    const faults = this.#faults.run(this.#healing.signal);
    while (this.#nowMs() < durationMs) {
      this.#healing.signal.throwIfAborted();
      await sleep(Math.min(PROGRESS_MS, Math.max(1, durationMs - this.#nowMs())));
      const { requests, unanswered } = this.#load;
      this.#progress.update(
        `${drill}: under load, ${seconds(this.#nowMs())} of ${seconds(durationMs)} s, ${requests.count} requests, ${unanswered} unanswered`,
      );
    }
    this.#load.stop();
    this.#healing.abort();
    await faults;
    await this.#faults.heal();
  }

  /**
   * Checks books that stood still meanwhile. A server that is taken for dead, and elections, may
   * still add entries.
   */
  async #checkBooks(): Promise<Proofs> {
    for (let attempt = 1; ; attempt += 1) {
      const books = new LiveBooks(this.#cluster);
      try {
        const { world } = books;
        const run = { world, load: this.#load };
        const results = CHECKERS_OF_BOOKS.map((checker) => ({
          name: checker.name,
          ...checker.check(run),
        }));
        const acknowledged = acknowledgedProof(world, this.#load);
        const money = moneyProofs(world);
        if (books.isQuiet || attempt === ATTEMPTS_MAX) {
          for (const result of results) this.#made(result.name, result);
          return { acknowledged, money };
        }
      } finally {
        books.close();
      }
      await settle(this.#settling);
    }
  }

  #checkSeen(): void {
    for (const checker of [oneLeader, noGoingBack])
      this.#made(checker.name, checker.check({ watch: this.#watch }));
    if (this.#plan.load.repeats > 0) this.#made(SAME_ANSWER, sameAnswers(this.#load.requests));
    this.#checksMade[NO_SERVER_BREAKS] = this.#cluster.servers.length;
  }

  #made(name: string, { findings, made }: CheckResult): void {
    this.#findings.push(...findings);
    this.#checksMade[name] = made;
  }

  #recordOf(endedMs: number, proofs: Proofs): RunRecord {
    const span = { startMs: this.#startEpochMs, endMs: this.#startEpochMs + endedMs };
    const said = [...readLogs(this.#cluster), ...this.#ended];
    const recorder = recorded(said, this.#plan.units, span);
    return {
      mode: 'live',
      plan: this.#plan,
      runHash: null,
      loadEndedMs: this.#plan.durationMs,
      endedMs,
      servers: this.#cluster.servers.map(({ id, zone }) => ({ id, zone })),
      requests: this.#load.requests.log(),
      leaders: recorder.leaders,
      candidacies: recorder.candidacies,
      faults: this.#faults.seen,
      log: recorder.log,
      findings: this.#findings,
      checksMade: this.#checksMade,
      coverage: recorder.coverage,
      ...proofs,
    };
  }

  get #settling() {
    return {
      plan: this.#plan,
      cluster: this.#cluster,
      load: this.#load,
      views: this.#views,
      operator: this.#operator,
      nowMs: () => this.#nowMs(),
    };
  }

  #nowMs(): number {
    return performance.now() - this.#startMs;
  }
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(0);
}
