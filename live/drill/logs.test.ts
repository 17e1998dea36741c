import { describe, expect, it } from 'vitest';
import { replayEvents, type ServerEvent } from './logs.ts';

const said = (
  epochMs: number,
  server: number,
  text: string,
  term = 0,
  level = 'info',
): ServerEvent => ({
  server,
  epochMs,
  line: { level, text, term },
});

describe('replayed server logs', () => {
  const lines: ServerEvent[] = [
    said(1_700, 3, 'unhealthy: disk stalled', 0, 'warn'),
    said(1_500, 2, 'unit 1: leading', 5),
    { server: 1, epochMs: 1_400, line: null },
    said(900, 1, 'unit 1: leading', 4),
    said(800, 1, 'older than the load', 0, 'warn'),
    said(2_100, 2, 'unit 1: no longer leading'),
  ];
  const recorder = replayEvents(lines, 1, { startMs: 1_000, endMs: 2_000 });

  it('show who led, from the start of the load to the end of the run', () => {
    expect(recorder.leaders).toEqual([
      { atMs: 0, unit: 1, server: 1, term: 4 },
      { atMs: 400, unit: 1, server: 0, term: 4 },
      { atMs: 500, unit: 1, server: 2, term: 5 },
    ]);
  });

  it('keep warnings, with their time in the run', () => {
    expect(recorder.log).toEqual([
      { atMs: 700, server: 3, level: 'warn', text: 'unhealthy: disk stalled' },
    ]);
    expect(recorder.coverage['disk stalled']).toBe(1);
  });
});
