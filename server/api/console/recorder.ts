import type { Figures, ReplicaFigures } from '../../console/wire/figures.ts';
import { type Change, HOUR, RECENT, type Step, type View } from '../../console/wire/history.ts';
import { CHANGES_BYTES_MAX, STALLED_MS } from './limits.ts';

type Counts = Omit<Step, 'atMs'>;

/** Sums counts into steps of one length, and forgets the oldest. */
class Steps {
  readonly #stepMs: number;
  readonly #countMax: number;
  /** Steps are kept as JSON, so that a whole history can be sent without holding up transfers. */
  readonly #steps: { readonly atMs: number; readonly json: string }[] = [];

  constructor({ stepMs, keptMs }: { stepMs: number; keptMs: number }) {
    this.#stepMs = stepMs;
    this.#countMax = keptMs / stepMs;
  }

  add(timeMs: number, counts: Counts): void {
    const atMs = timeMs - (timeMs % this.#stepMs);
    const earlier = this.#steps.at(-1)?.atMs === atMs ? this.#steps.pop() : undefined;
    const sum = earlier === undefined ? counts : sumOf(JSON.parse(earlier.json) as Step, counts);
    this.#steps.push({ atMs, json: JSON.stringify({ ...sum, atMs }) });
    while (this.#steps[0]!.atMs <= atMs - this.#countMax * this.#stepMs) this.#steps.shift();
  }

  /** Gives, as JSON, the steps that a sample after this time may have changed. */
  after(timeMs: number): string {
    const steps = this.#steps.filter(({ atMs }) => atMs + this.#stepMs > timeMs - RECENT.stepMs);
    return `[${steps.map(({ json }) => json).join()}]`;
  }

  dropFrom(timeMs: number): void {
    while ((this.#steps.at(-1)?.atMs ?? -1) >= timeMs) this.#steps.pop();
  }
}

/**
 * Keeps the last hour of one server in memory: its load in steps, and its view of the cluster
 * whenever that changed. It is given the figures once a second, and the page merges what the
 * servers have kept.
 */
export class Recorder {
  readonly #recent = new Steps(RECENT);
  readonly #hour = new Steps(HOUR);
  /** A view is kept as JSON, which makes it cheap to compare, to measure and to send. */
  readonly #changes: { readonly atMs: number; readonly view: string }[] = [];
  #changesBytes = 0;
  #last: Figures | null = null;
  #untilMs = 0;

  /** The time of the newest sample, or 0 before the first. */
  get untilMs(): number {
    return this.#untilMs;
  }

  sample(figures: Figures, nowMs: number): void {
    // The counts belong to the second that has just ended.
    const middleMs = nowMs - RECENT.stepMs / 2;
    if (nowMs <= this.#untilMs) this.#dropFrom(middleMs);
    if (this.#last !== null) {
      const counts = countsBetween(this.#last, figures);
      this.#recent.add(middleMs, counts);
      this.#hour.add(middleMs, counts);
      if (counts.ms > STALLED_MS && this.#untilMs + 1 < nowMs) this.#note(this.#untilMs + 1, null);
    }
    this.#note(nowMs, viewOf(figures));
    this.#last = figures;
    this.#untilMs = nowMs;
  }

  /** Gives a `HistoryAnswer` as JSON, with what was recorded after this time. */
  answer(askedMs: number): string {
    const continues = askedMs > 0 && askedMs <= this.#untilMs;
    const afterMs = continues ? askedMs : 0;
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

  #note(atMs: number, seen: Change['view']): void {
    const changes = this.#changes;
    const view = JSON.stringify(seen);
    if (view !== changes.at(-1)?.view) {
      changes.push({ atMs, view });
      this.#changesBytes += view.length;
    }
    // The newest change before the hour stays, because it says how the hour began.
    while (
      changes.length > 1 &&
      (this.#changesBytes > CHANGES_BYTES_MAX || changes[1]!.atMs <= atMs - HOUR.keptMs)
    ) {
      this.#changesBytes -= changes.shift()!.view.length;
    }
  }

  /** The clock was set back, so what now lies in the future is forgotten. */
  #dropFrom(timeMs: number): void {
    this.#recent.dropFrom(timeMs);
    this.#hour.dropFrom(timeMs);
    while ((this.#changes.at(-1)?.atMs ?? -1) >= timeMs) {
      this.#changesBytes -= this.#changes.pop()!.view.length;
    }
  }
}

function viewOf({ zones, members, registryLeader, voters, replicas }: Figures): View {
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

function countsBetween(before: Figures, now: Figures): Counts {
  const earlier = new Map(before.replicas.map((replica) => [replica.unit, replica]));
  // The count of a replica that was removed and created again starts at 0.
  const added = (of: (replica: ReplicaFigures) => number) =>
    now.replicas.reduce((sum, replica) => {
      const was = earlier.get(replica.unit);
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

function followsAll({ replicas, unitCount }: Figures): boolean {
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

/** Samples at each full second of the clock, so that the steps of all servers line up. */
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
