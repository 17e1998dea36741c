import {
  type ConsoleView,
  type HistoryResponse,
  HOUR,
  type LoadStep,
  RECENT,
  type ViewChange,
} from '../wire/history.ts';
import type { ServerMetrics } from '../wire/metrics.ts';
import {
  type ClusterEvent,
  eventLogOf,
  type Incident,
  type StatusChange,
  statusChangesOf,
} from './events.ts';
import { reportOf } from './report.ts';
import { type ClusterStatus, clusterStatusOf } from './status.ts';

/** One point of the load charts: the whole cluster's load in the interval that begins at `atMs`. */
export interface LoadSample {
  readonly atMs: number;
  /** Null if no server has recorded this interval. */
  readonly transfersPerSecond: number | null;
  readonly writeTimes: readonly number[];
}

/**
 * The cluster's last hour, merged from the servers' histories: load samples, events and incidents.
 */
export interface ClusterHistory {
  readonly recent: readonly LoadSample[];
  readonly hour: readonly LoadSample[];
  readonly news: readonly ClusterEvent[];
  readonly spans: readonly Incident[];
  /**
   * Start of the recorded period, in ms since 1970. Null until a server has returned its history.
   */
  readonly sinceMs: number | null;
}

export const NO_HISTORY: ClusterHistory = {
  recent: [],
  hour: [],
  news: [],
  spans: [],
  sinceMs: null,
};

/** The history that one server process has reported so far. */
interface Recording {
  readonly figures: ServerMetrics;
  readonly untilMs: number;
  readonly recent: readonly LoadStep[];
  readonly hour: readonly LoadStep[];
  readonly changes: readonly ViewChange[];
}

/**
 * The event log shows "Server started" at the oldest entry of a server's history, but only if that
 * is within this time of the process's start. A longer gap means that older entries have been
 * dropped.
 */
const START_MS_MAX = 600_000;

/**
 * Merges the servers' histories of the last hour. The other servers fill in for one that has
 * restarted, or whose release keeps no history. A server's history stays here after its process
 * ends.
 */
export class HistoryMerger {
  readonly #recordings = new Map<string, Recording>();
  /**
   * Cache of the cluster's state changes. `key` differs when a server reports a change or stops
   * answering.
   */
  #cached: { readonly key: string; readonly moments: readonly StatusChange[] } = {
    key: '',
    moments: [],
  };

  /**
   * Returns the body of the `GetHistory` request that fetches this server's new samples, or null if
   * it has none.
   */
  requestFor(figures: ServerMetrics): string | null {
    const untilMs = this.#recordings.get(processKeyOf(figures))?.untilMs ?? 0;
    return !figures.historyMs || figures.historyMs === untilMs ? null : `${untilMs}`;
  }

  add(figures: ServerMetrics, response: HistoryResponse): void {
    if (response.startedMs !== figures.startedMs) return;
    const { untilMs } = response;
    const existing = response.continues ? this.#recordings.get(processKeyOf(figures)) : undefined;
    const joined = (old: readonly LoadStep[], added: readonly LoadStep[], keptMs: number) => {
      const endMs = added[0]?.atMs ?? Number.POSITIVE_INFINITY;
      return [...old.filter(({ atMs }) => atMs < endMs && atMs > untilMs - keptMs), ...added];
    };
    const changes = [...(existing?.changes ?? []), ...response.changes];
    const first = changes.findLastIndex(({ atMs }) => atMs <= untilMs - HOUR.keptMs);
    this.#recordings.set(processKeyOf(figures), {
      figures,
      untilMs,
      changes: changes.slice(Math.max(0, first)),
      recent: joined(existing?.recent ?? [], response.recent, RECENT.keptMs),
      hour: joined(existing?.hour ?? [], response.hour, HOUR.keptMs),
    });
    for (const [key, other] of this.#recordings) {
      if (other.untilMs < untilMs - HOUR.keptMs) this.#recordings.delete(key);
    }
  }

  /**
   * Returns the cluster's history, merged from all servers. `answering` has the latest metrics of
   * the servers that still answer. What any other server reported about the cluster counts only up
   * to its last sample.
   */
  past(answering: readonly ServerMetrics[]): ClusterHistory {
    const all = [...this.#recordings.values()].filter(({ changes }) => changes.length > 0);
    if (all.length === 0) return NO_HISTORY;
    const nowMs = Math.max(...all.map(({ untilMs }) => untilMs));
    const running = new Set(answering.map(processKeyOf));
    const timelines = all.map(({ figures, changes, untilMs }) => ({
      figures,
      changes: running.has(processKeyOf(figures))
        ? changes
        : [...changes, { atMs: untilMs + 1, view: null }],
    }));
    const key = timelines.map(({ changes }) => `${changes.length} ${changes.at(-1)!.atMs}`).join();
    if (key !== this.#cached.key)
      this.#cached = { key, moments: statusChangesOf(statusesOf(timelines)) };
    const sinceMs = Math.max(
      nowMs - HOUR.keptMs,
      Math.min(...all.map((one) => one.changes[0]!.atMs)),
    );
    const timeline = eventLogOf(this.#cached.moments, nowMs);
    const starts = all
      .filter(({ figures, changes }) => changes[0]!.atMs - figures.startedMs < START_MS_MAX)
      .map(({ figures, changes }) => ({
        atMs: changes[0]!.atMs,
        text: `Server ${figures.serverId} started.`,
      }));
    return {
      recent: samplesOf(
        all.flatMap((one) => one.recent),
        RECENT,
        nowMs,
      ),
      hour: samplesOf(
        all.flatMap((one) => one.hour),
        HOUR,
        nowMs,
      ),
      news: [...starts, ...timeline.events]
        .filter(({ atMs }) => atMs >= sinceMs)
        .sort((a, b) => a.atMs - b.atMs),
      spans: timeline.incidents,
      sinceMs,
    };
  }
}

function processKeyOf({ serverId, startedMs }: ServerMetrics): string {
  return `${serverId} ${startedMs}`;
}

/**
 * Rounds a time to the nearest second. Servers sample on the full second, so this groups their
 * simultaneous changes.
 */
function secondOf(ms: number): number {
  return Math.round(ms / RECENT.stepMs) * RECENT.stepMs;
}

/**
 * Replays the servers' recorded views, and yields the cluster's status for each second in which one
 * changed. It uses the same rules as the live status.
 */
function* statusesOf(
  timelines: readonly Pick<Recording, 'figures' | 'changes'>[],
): Iterable<{ atMs: number; picture: ClusterStatus }> {
  const changes = timelines.flatMap(({ figures, changes: own }) =>
    // A view that ends still held during the second of its last sample.
    own.map(({ atMs, view }) => ({
      figures,
      view,
      atMs: secondOf(atMs) + (view ? 0 : RECENT.stepMs),
    })),
  );
  const views = new Map<ServerMetrics, ServerMetrics>();
  const seconds = Map.groupBy(changes, ({ atMs }) => atMs);
  for (const [atMs, own] of [...seconds].sort(([a], [b]) => a - b)) {
    for (const { figures, view } of own) {
      if (view === null) views.delete(figures);
      else views.set(figures, metricsWith(figures, view));
    }
    const reports = [...views.values()].map(
      (one) => [one.serverId, reportOf(one, undefined)] as const,
    );
    const picture = clusterStatusOf(new Map(reports));
    // A server that has not read the cluster registry yet knows nothing of the cluster.
    if (picture !== null && picture.zones.length > 0) yield { atMs, picture };
  }
}

function metricsWith(figures: ServerMetrics, view: ConsoleView): ServerMetrics {
  const indexes = { commit: 0, applied: 0, books: 0, epoch: 0, transfers: 0 };
  const lags = { crossings: 0, oldestCrossingMs: 0, auditBehind: 0, unsignedMs: 0 };
  const replicas = view.replicas.map((replica) => ({ ...indexes, ...lags, ...replica }));
  return { ...figures, ...view, replicas };
}

function samplesOf(
  steps: readonly LoadStep[],
  { stepMs, keptMs }: { stepMs: number; keptMs: number },
  nowMs: number,
): LoadSample[] {
  const byTime = Map.groupBy(
    steps.filter(({ atMs }) => atMs >= nowMs - keptMs),
    ({ atMs }) => atMs,
  );
  const samples: LoadSample[] = [];
  const lastMs = Math.max(...byTime.keys());
  for (let atMs = Math.min(...byTime.keys()); atMs <= lastMs; atMs += stepMs) {
    const own = byTime.get(atMs) ?? [];
    const writeTimes: number[] = [];
    for (const [bucket, count] of own.flatMap((step) => Object.entries(step.writeTimes))) {
      writeTimes[Number(bucket)] = (writeTimes[Number(bucket)] ?? 0) + count;
    }
    samples.push({
      atMs,
      transfersPerSecond: own.length === 0 ? null : rateOf(own),
      writeTimes: Array.from(writeTimes, (count) => count ?? 0),
    });
  }
  return samples;
}

/**
 * Returns the cluster's transfers per second in one interval, from each server's counts. It takes
 * the larger of two estimates:
 * - the sum of the leaders' counts, which is too low if a leader's history is missing;
 * - the lowest count of a server that replicates all units, because one that is catching up counts
 *   too many.
 */
function rateOf(steps: readonly LoadStep[]): number {
  const perSecond = (count: number, ms: number) => (1_000 * count) / Math.max(ms, 1);
  const longestMs = Math.max(...steps.map(({ ms }) => ms));
  // A server that started or ended within the interval covers only part of it.
  const led = steps.reduce((sum, step) => sum + step.led, 0);
  const wholes = steps.flatMap(({ applied, ms }) =>
    applied === null ? [] : perSecond(applied, ms),
  );
  return Math.max(perSecond(led, longestMs), wholes.length === 0 ? 0 : Math.min(...wholes));
}
