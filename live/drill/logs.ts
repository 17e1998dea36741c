import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Recorder } from '../../sim/run/recorder.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/**
 * A line from a server's log file, or the exit or promotion of its process. Times are comparable,
 * because all processes share this machine's clock.
 */
export interface Said {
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
export function readLogs(cluster: LocalCluster): Said[] {
  return cluster.servers.flatMap(({ id, folder }) =>
    readFileSync(join(folder, 'server.log'), 'utf8')
      .split('\n')
      .flatMap((text) => saidIn(id, text)),
  );
}

/**
 * Parses one JSON log line into a list of one event. Returns none for other text, such as the stack
 * trace of an uncaught error.
 */
function saidIn(server: number, text: string): Said[] {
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
 * Replays server events in time order into the simulator's `Recorder`, which starts recording at
 * `startMs`. Events after `endMs` are ignored.
 */
export function recorded(
  said: readonly Said[],
  units: number,
  { startMs, endMs }: { readonly startMs: number; readonly endMs: number },
): Recorder {
  let now: Said | null = null;
  const recorder = new Recorder({
    units,
    nowMs: () => now?.epochMs ?? startMs,
    termOf: () => now?.line?.term ?? 0,
  });
  const inOrder = said.filter(({ epochMs }) => epochMs <= endMs).toSorted(byTime);
  const hear = (one: Said) => {
    now = one;
    if (one.isPromoted) recorder.promoted(one.server);
    else if (one.line === null) recorder.processEnded(one.server);
    else recorder.said(one.server, one.line.level, one.line.text);
  };
  for (const one of inOrder.filter(({ epochMs }) => epochMs < startMs)) hear(one);
  now = null;
  recorder.start();
  for (const one of inOrder.filter(({ epochMs }) => epochMs >= startMs)) hear(one);
  return recorder;
}

function byTime(a: Said, b: Said): number {
  return a.epochMs - b.epochMs;
}
