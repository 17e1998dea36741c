import { expect, it } from 'vitest';
import { Latency, SLOW_LINES_BURST, SLOW_LINES_PER_SECOND, type TimedRequest } from './latency.ts';

const traceOf = (n: number) => `00-${n.toString(16).padStart(32, '0')}-00f067aa0ba902b7-01`;

function watched(slowMs: number) {
  const lines: Record<string, unknown>[] = [];
  const latency = new Latency(slowMs, (_level, _text, fields) => void lines.push(fields!));
  const end = (nowMs: number, more: Partial<TimedRequest> = {}) => {
    const request = { arrivedMs: 0, begunMs: 300, count: 1, outcome: 'ok', firstId: () => '7' };
    latency.record('Bank/Draw', 'cert:ann', { ...request, traceparents: () => [], ...more }, nowMs);
  };
  return { lines, latency, end };
}

it('logs a request from the threshold on, with where its time went', () => {
  const { lines, latency, end } = watched(1_000);
  end(999);
  latency.syncs.add(640);
  end(1_000, { traceparents: () => [traceOf(1), 'forged\n{', undefined] });
  end(2_000, { begunMs: null, outcome: 'overloaded' });
  expect(lines).toMatchObject([
    { firstId: '7', traceparent: traceOf(1), tookMs: 1_000, queuedMs: 300, workMs: 700 },
    { outcome: 'overloaded', queuedMs: 2_000, workMs: 0, longestSyncMs: 640, longestCommitMs: 0 },
  ]);
});

it('logs nothing with a threshold of 0', () => {
  const { lines, end } = watched(0);
  end(60_000);
  expect(lines).toEqual([]);
});

it('limits its lines, and says how many requests it has left out', () => {
  const { lines, end } = watched(1_000);
  for (let i = 0; i < SLOW_LINES_BURST + 30; i += 1) end(5_000);
  expect(lines).toHaveLength(SLOW_LINES_BURST);
  for (let i = 0; i < 30; i += 1) end(6_000);
  expect(lines).toHaveLength(SLOW_LINES_BURST + SLOW_LINES_PER_SECOND);
  expect(lines[SLOW_LINES_BURST]).toMatchObject({ suppressed: 30 });
});

it('has every trace of a large batch', () => {
  const { lines, end } = watched(1_000);
  const traces = Array.from({ length: 250 }, (_, i) => traceOf(i));
  end(5_000, { count: 250, traceparents: () => traces });
  expect(lines.flatMap(({ traceparent }) => String(traceparent).split(' '))).toEqual(traces);
});
