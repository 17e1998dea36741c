import type { ServerId } from '../../consensus/types.ts';
import { RARE_PATHS, type RarePath, saidPaths } from './rare-paths.ts';
import type { LeaderChange, LogLine } from './record.ts';

/** A run that goes wrong may log without end, but the first lines tell why. */
const LINES_MAX = 2_000;
const CANDIDACIES_MAX = 10_000;
const LED = /^unit (\d+): (leading|no longer leading)$/;

interface Led {
  readonly server: ServerId;
  readonly term: number;
}

export interface RecordedRun {
  readonly units: number;
  /** The recorded run has a clock of its own. */
  nowMs(): number;
  /** The server has just said that it leads the unit. */
  termOf(server: ServerId, unit: number): number;
}

/** Writes down who leads, what servers say and which rare paths they take, as it happens. */
export class Recorder {
  readonly leaders: LeaderChange[] = [];
  readonly candidacies: LeaderChange[] = [];
  readonly log: LogLine[] = [];
  readonly #coverage = new Map<RarePath, number>();
  readonly #led: Led[] = [];
  readonly #run: RecordedRun;
  #successor: ServerId | null = null;
  /** The load has not started while this is null. */
  #startMs: number | null = null;

  constructor(run: RecordedRun) {
    this.#run = run;
    for (let unit = 1; unit <= run.units; unit += 1) this.#led[unit] = { server: 0, term: 0 };
  }

  /** Times count from this call on. */
  start(): void {
    this.#startMs = this.#run.nowMs();
    this.#led.forEach(({ server, term }, unit) => {
      this.leaders.push({ atMs: 0, unit, server, term });
    });
  }

  get coverage(): Readonly<Record<string, number>> {
    return Object.fromEntries(RARE_PATHS.map((path) => [path, this.#coverage.get(path) ?? 0]));
  }

  said(server: ServerId, level: string, text: string): void {
    const led = LED.exec(text);
    if (led !== null && (this.#successor ?? server) === server) {
      const unit = Number(led[1]);
      if (led[2] === 'leading') this.#leads(unit, server);
      else this.#leadsNoMore(unit, server);
    }
    const atMs = this.#nowMs();
    if (atMs === null) return;
    for (const path of saidPaths(text)) this.#count(path);
    if (level !== 'info' && this.log.length < LINES_MAX) {
      this.log.push({ atMs, server, level: level === 'warn' ? 'warn' : 'error', text });
    }
  }

  /**
   * A candidate asks several others, and again if nobody answers. Only its first question is kept.
   */
  campaigns(unit: number, term: number, server: ServerId): void {
    const atMs = this.#nowMs();
    if (atMs === null || this.candidacies.length === CANDIDACIES_MAX) return;
    const last = this.candidacies.findLast((candidacy) => candidacy.unit === unit);
    if (last?.server === server && last.term === term) return;
    this.candidacies.push({ atMs, unit, server, term });
  }

  /** From now on only the promoted server counts as a leader, and its terms are its own. */
  promoted(successor: ServerId): void {
    this.#successor = successor;
    this.#led.forEach(({ server }, unit) => {
      if (server !== 0) this.#change(unit, 0, 0);
      else this.#led[unit] = { server, term: 0 };
    });
  }

  /** Units that the server led have no leader now. */
  processEnded(server: ServerId): void {
    this.#count('process ended');
    this.#led.forEach((_, unit) => {
      this.#leadsNoMore(unit, server);
    });
  }

  /** An older leader that is cut off may believe itself to lead on, so the later term counts. */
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

  /** Null means that the load has not started. */
  #nowMs(): number | null {
    return this.#startMs === null ? null : this.#run.nowMs() - this.#startMs;
  }
}
