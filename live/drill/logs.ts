import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Recorder } from '../../sim/run/recorder.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/**
 * What a server has said, or that its process has ended. The times of all processes are of this
 * machine's one clock.
 */
export interface Said {
  readonly server: number;
  readonly epochMs: number;
  /** Null if the server's process has ended. */
  readonly line: { readonly level: string; readonly text: string; readonly term: number } | null;
  /** With a null `line`, this says that the server was promoted instead. */
  readonly isPromoted?: true;
}

/** Pino writes levels as these numbers. */
const LEVELS: Readonly<Record<number, string>> = {
  30: 'info',
  40: 'warn',
  50: 'error',
  60: 'error',
};

/** Reads all that the servers have written, in no order. */
export function readLogs(cluster: LocalCluster): Said[] {
  return cluster.servers.flatMap(({ id, folder }) =>
    readFileSync(join(folder, 'server.log'), 'utf8')
      .split('\n')
      .flatMap((text) => saidIn(id, text)),
  );
}

/**
 * Reads a line of the log. Gives nothing for other text, such as the trace of an uncaught error.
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

/** Plays to a recorder what was said, as it would have heard it. */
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
