import type { ServerId } from '../../consensus/types.ts';
import { pathsInLogLine, RARE_PATHS, type RarePath } from './rare-paths.ts';
import type { LeaderChange, RunLogLine } from './record.ts';

/**
 * Maximum log lines kept per run. A broken run may log without end, but its first lines show the
 * cause.
 */
const LINES_MAX = 2_000;
const CANDIDACIES_MAX = 10_000;
const LED = /^unit (\d+): (leading|no longer leading)$/;

interface UnitLeader {
  readonly server: ServerId;
  readonly term: number;
}

export interface RecordedRun {
  readonly units: number;
  /** Returns the current time on the run's own clock, simulated or real. */
  nowMs(): number;
  /** Returns the Raft term of a server that has just logged that it leads the unit. */
  termOf(server: ServerId, unit: number): number;
}

/**
 * Records a run's leader changes, candidacies, warnings and rare code paths as they happen, mostly
 * from the servers' log messages.
 */
export class RunRecorder {
  readonly leaders: LeaderChange[] = [];
  readonly candidacies: LeaderChange[] = [];
  readonly log: RunLogLine[] = [];
  readonly #coverage = new Map<RarePath, number>();
  readonly #led: UnitLeader[] = [];
  readonly #run: RecordedRun;
  #successor: ServerId | null = null;
  /** Time at which the load started, on the run's clock. Null until then. */
  #startMs: number | null = null;

  constructor(run: RecordedRun) {
    this.#run = run;
    for (let unit = 1; unit <= run.units; unit += 1) this.#led[unit] = { server: 0, term: 0 };
  }

  /**
   * Marks the start of the load, from which all recorded times count, and records the initial
   * leaders.
   */
  start(): void {
    this.#startMs = this.#run.nowMs();
    this.#led.forEach(({ server, term }, unit) => {
      this.leaders.push({ atMs: 0, unit, server, term });
    });
  }

  get coverage(): Readonly<Record<string, number>> {
    return Object.fromEntries(RARE_PATHS.map((path) => [path, this.#coverage.get(path) ?? 0]));
  }

  /** Processes one log message of a server. */
  logged(server: ServerId, level: string, text: string): void {
    const led = LED.exec(text);
    if (led !== null && (this.#successor ?? server) === server) {
      const unit = Number(led[1]);
      if (led[2] === 'leading') this.#leads(unit, server);
      else this.#leadsNoMore(unit, server);
    }
    const atMs = this.#nowMs();
    if (atMs === null) return;
    for (const path of pathsInLogLine(text)) this.#count(path);
    if (level !== 'info' && this.log.length < LINES_MAX) {
      this.log.push({ atMs, server, level: level === 'warn' ? 'warn' : 'error', text });
    }
  }

  /**
   * Records that a server requests votes. Repeated requests by the same candidate in the same term
   * count once.
   */
  campaigns(unit: number, term: number, server: ServerId): void {
    const atMs = this.#nowMs();
    if (atMs === null || this.candidacies.length === CANDIDACIES_MAX) return;
    const last = this.candidacies.findLast((candidacy) => candidacy.unit === unit);
    if (last?.server === server && last.term === term) return;
    this.candidacies.push({ atMs, unit, server, term });
  }

  /**
   * Records that the server `successor` has founded a new cluster after a disaster. From then on
   * only it counts as a leader, and its terms are not compared with earlier ones.
   */
  promoted(successor: ServerId): void {
    this.#successor = successor;
    this.#led.forEach(({ server }, unit) => {
      if (server !== 0) this.#change(unit, 0, 0);
      else this.#led[unit] = { server, term: 0 };
    });
  }

  /**
   * Records that a server's process has ended, which leaves the units that it led without a leader.
   */
  processEnded(server: ServerId): void {
    this.#count('process ended');
    this.#led.forEach((_, unit) => {
      this.#leadsNoMore(unit, server);
    });
  }

  /**
   * Records a new leader, unless a leader of the same or a later term is known: a partitioned old
   * leader may still believe that it leads.
   */
  #leads(unit: number, server: ServerId): void {
    const term = this.#run.termOf(server, unit);
    if (term <= this.#led[unit]!.term) return;
    this.#count('leader changed');
    this.#change(unit, server, term);
  }

  #leadsNoMore(unit: number, server: ServerId): void {
    const { server: led, term } = this.#led[unit]!;
    if (led === server) this.#change(unit, 0, term);
  }

  #change(unit: number, server: ServerId, term: number): void {
    this.#led[unit] = { server, term };
    const atMs = this.#nowMs();
    if (atMs !== null) this.leaders.push({ atMs, unit, server, term });
  }

  #count(path: RarePath): void {
    if (this.#startMs !== null) this.#coverage.set(path, (this.#coverage.get(path) ?? 0) + 1);
  }

  /** Returns the ms since the start of the load, or null before it. */
  #nowMs(): number | null {
    return this.#startMs === null ? null : this.#run.nowMs() - this.#startMs;
  }
}
