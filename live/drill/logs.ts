import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RunRecorder } from '../../sim/run/recorder.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/**
 * A line from a server's log file, or the exit or promotion of its process. Times are comparable,
 * because all processes share this machine's clock.
 */
export interface ServerEvent {
  readonly server: number;
  readonly epochMs: number;
  /** The log line, or null if the event is a process exit or a promotion. */
  readonly line: { readonly level: string; readonly text: string; readonly term: number } | null;
  /** Marks an event with a null `line` as the server's disaster promotion instead of its exit. */
  readonly isPromoted?: true;
}

/** Level names by Pino's numeric log levels. */
const LEVELS: Readonly<Record<number, string>> = {
  30: 'info',
  40: 'warn',
  50: 'error',
  60: 'error',
};

/** Reads the log files of all servers. The events are not sorted by time. */
export function readLogs(cluster: LocalCluster): ServerEvent[] {
  return cluster.servers.flatMap(({ id, folder }) =>
    readFileSync(join(folder, 'server.log'), 'utf8')
      .split('\n')
      .flatMap((text) => parseLogLine(id, text)),
  );
}

/**
 * Parses one JSON log line into a list of one event. Returns none for other text, such as the stack
 * trace of an uncaught error.
 */
function parseLogLine(server: number, text: string): ServerEvent[] {
  let row: { time?: unknown; level?: unknown; msg?: unknown; term?: unknown };
  try {
    row = JSON.parse(text) as typeof row;
  } catch {
    return [];
  }
  const { time, level, msg, term } = row;
  if (typeof time !== 'string' || typeof msg !== 'string') return [];
  const line = {
    level: LEVELS[Number(level)] ?? 'info',
    text: msg,
    term: typeof term === 'number' ? term : 0,
  };
  return [{ server, epochMs: Date.parse(time), line }];
}

/**
 * Replays server events in time order into the simulator's `RunRecorder`, which starts recording at
 * `startMs`. Events after `endMs` are ignored.
 */
export function replayEvents(
  events: readonly ServerEvent[],
  units: number,
  { startMs, endMs }: { readonly startMs: number; readonly endMs: number },
): RunRecorder {
  let now: ServerEvent | null = null;
  const recorder = new RunRecorder({
    units,
    nowMs: () => now?.epochMs ?? startMs,
    termOf: () => now?.line?.term ?? 0,
  });
  const inOrder = events.filter(({ epochMs }) => epochMs <= endMs).toSorted(byTime);
  const replay = (one: ServerEvent) => {
    now = one;
    if (one.isPromoted) recorder.promoted(one.server);
    else if (one.line === null) recorder.processEnded(one.server);
    else recorder.logged(one.server, one.line.level, one.line.text);
  };
  for (const one of inOrder.filter(({ epochMs }) => epochMs < startMs)) replay(one);
  now = null;
  recorder.start();
  for (const one of inOrder.filter(({ epochMs }) => epochMs >= startMs)) replay(one);
  return recorder;
}

function byTime(a: ServerEvent, b: ServerEvent): number {
  return a.epochMs - b.epochMs;
}
