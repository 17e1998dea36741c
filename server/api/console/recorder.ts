import {
  type ConsoleView,
  HOUR,
  type LoadStep,
  RECENT,
  type ViewChange,
} from '../../console/wire/history.ts';
import type { ReplicaMetrics, ServerMetrics } from '../../console/wire/metrics.ts';
import { CHANGES_BYTES_MAX, STALLED_MS } from './limits.ts';

type Counts = Omit<LoadStep, 'atMs'>;

/** A time series that sums counts into fixed-length steps, and drops steps older than `keptMs`. */
class TimeSeries {
  readonly #stepMs: number;
  readonly #countMax: number;
  /**
   * The steps, oldest first. They are stored as JSON, so that sending the whole history doesn't
   * delay transfers.
   */
  readonly #steps: { readonly atMs: number; readonly json: string }[] = [];

  constructor({ stepMs, keptMs }: { stepMs: number; keptMs: number }) {
    this.#stepMs = stepMs;
    this.#countMax = keptMs / stepMs;
  }

  add(timeMs: number, counts: Counts): void {
    const atMs = timeMs - (timeMs % this.#stepMs);
    const previous = this.#steps.at(-1)?.atMs === atMs ? this.#steps.pop() : undefined;
    const sum =
      previous === undefined ? counts : sumOf(JSON.parse(previous.json) as LoadStep, counts);
    this.#steps.push({ atMs, json: JSON.stringify({ ...sum, atMs }) });
    while (this.#steps[0]!.atMs <= atMs - this.#countMax * this.#stepMs) this.#steps.shift();
  }

  /** Returns, as a JSON array, the steps that a sample after `timeMs` may have changed. */
  after(timeMs: number): string {
    const steps = this.#steps.filter(({ atMs }) => atMs + this.#stepMs > timeMs - RECENT.stepMs);
    return `[${steps.map(({ json }) => json).join()}]`;
  }

  dropFrom(timeMs: number): void {
    while ((this.#steps.at(-1)?.atMs ?? -1) >= timeMs) this.#steps.pop();
  }
}

/**
 * Keeps one server's last hour in memory for the console: its load as time series, and each change
 * in its view of the cluster. It is sampled once a second, and the page merges all servers'
 * histories.
 */
export class HistoryRecorder {
  readonly #recent = new TimeSeries(RECENT);
  readonly #hour = new TimeSeries(HOUR);
  /**
   * Each change in the server's view of the cluster, oldest first. Views are stored as JSON, which
   * is cheap to compare, measure and send.
   */
  readonly #changes: { readonly atMs: number; readonly view: string }[] = [];
  #changesBytes = 0;
  #last: ServerMetrics | null = null;
  #untilMs = 0;

  /** The time of the newest sample, or 0 before the first. */
  get untilMs(): number {
    return this.#untilMs;
  }

  sample(metrics: ServerMetrics, nowMs: number): void {
    // The counts belong to the second that has just ended.
    const middleMs = nowMs - RECENT.stepMs / 2;
    if (nowMs <= this.#untilMs) this.#dropFrom(middleMs);
    if (this.#last !== null) {
      const counts = countsBetween(this.#last, metrics);
      this.#recent.add(middleMs, counts);
      this.#hour.add(middleMs, counts);
      if (counts.ms > STALLED_MS && this.#untilMs + 1 < nowMs)
        this.#addView(this.#untilMs + 1, null);
    }
    this.#addView(nowMs, viewOf(metrics));
    this.#last = metrics;
    this.#untilMs = nowMs;
  }

  /**
   * Returns, as JSON, the history recorded after `sinceMs`, or all of it if `sinceMs` is 0 or in
   * the future.
   */
  toJson(sinceMs: number): string {
    const continues = sinceMs > 0 && sinceMs <= this.#untilMs;
    const afterMs = continues ? sinceMs : 0;
    const head = JSON.stringify({
      startedMs: this.#last?.startedMs ?? 0,
      untilMs: this.#untilMs,
      continues,
    });
    const changes = this.#changes
      .filter(({ atMs }) => atMs > afterMs)
      .map(({ atMs, view }) => `{"atMs":${atMs},"view":${view}}`);
    const steps = `"recent":${this.#recent.after(afterMs)},"hour":${this.#hour.after(afterMs)}`;
    return `${head.slice(0, -1)},${steps},"changes":[${changes.join()}]}`;
  }

  #addView(atMs: number, seen: ViewChange['view']): void {
    const changes = this.#changes;
    const view = JSON.stringify(seen);
    if (view !== changes.at(-1)?.view) {
      changes.push({ atMs, view });
      this.#changesBytes += view.length;
    }
    // Keep the newest change from before the hour, because it is the state in which the hour began.
    while (
      changes.length > 1 &&
      (this.#changesBytes > CHANGES_BYTES_MAX || changes[1]!.atMs <= atMs - HOUR.keptMs)
    ) {
      this.#changesBytes -= changes.shift()!.view.length;
    }
  }

  /** Drops everything recorded from `timeMs` on, after the clock was set back. */
  #dropFrom(timeMs: number): void {
    this.#recent.dropFrom(timeMs);
    this.#hour.dropFrom(timeMs);
    while ((this.#changes.at(-1)?.atMs ?? -1) >= timeMs) {
      this.#changesBytes -= this.#changes.pop()!.view.length;
    }
  }
}

function viewOf({ zones, members, registryLeader, voters, replicas }: ServerMetrics): ConsoleView {
  return {
    zones,
    members,
    registryLeader,
    voters,
    replicas: replicas.map(({ unit, leader, term, standstill }) => ({
      unit,
      leader,
      term,
      standstill,
    })),
  };
}

function countsBetween(before: ServerMetrics, now: ServerMetrics): Counts {
  const previous = new Map(before.replicas.map((replica) => [replica.unit, replica]));
  // The count of a replica that was removed and created again starts at 0.
  const added = (of: (replica: ReplicaMetrics) => number) =>
    now.replicas.reduce((sum, replica) => {
      const was = previous.get(replica.unit);
      return sum + Math.max(0, of(replica) - (was === undefined ? 0 : of(was)));
    }, 0);
  const writeTimes: Record<number, number> = {};
  for (const [bucket, count] of now.writeTimes.entries()) {
    const writes = count - (before.writeTimes[bucket] ?? 0);
    if (writes > 0) writeTimes[bucket] = writes;
  }
  const ms = Math.round(now.uptimeMs - before.uptimeMs);
  const isComplete = ms <= STALLED_MS && followsAll(before) && followsAll(now);
  return {
    ms,
    led: added(({ transfers }) => transfers),
    applied: isComplete ? added(({ transfersApplied = 0 }) => transfersApplied) : null,
    writeTimes,
  };
}

function followsAll({ replicas, unitCount }: ServerMetrics): boolean {
  return replicas.length === unitCount && replicas.every(({ leader }) => leader !== 0);
}

function sumOf(a: Counts, b: Counts): Counts {
  const writeTimes: Record<string, number> = { ...a.writeTimes };
  for (const [bucket, count] of Object.entries(b.writeTimes)) {
    writeTimes[bucket] = (writeTimes[bucket] ?? 0) + count;
  }
  const applied = a.applied === null || b.applied === null ? null : a.applied + b.applied;
  return { ms: a.ms + b.ms, led: a.led + b.led, applied, writeTimes };
}

/**
 * Calls `sample` now and at each full second of the wall clock, so that all servers' time series
 * line up.
 */
export function keepSampling(sample: (nowMs: number) => void): { close(): void } {
  let timer: NodeJS.Timeout;
  const run = () => {
    const nowMs = Date.now();
    // A timer may fire a moment early, and must not then fire again for the same second.
    const waitMs = RECENT.stepMs - (nowMs % RECENT.stepMs);
    timer = setTimeout(run, waitMs < RECENT.stepMs / 10 ? waitMs + RECENT.stepMs : waitMs).unref();
    sample(nowMs);
  };
  run();
  return { close: () => clearTimeout(timer) };
}
