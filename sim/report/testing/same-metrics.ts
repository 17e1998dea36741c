import { expect } from 'vitest';
import { escaped } from '../html/html.ts';
import type { JsonReport } from '../json.ts';
import { checksOf, pageFields, parseFigure } from './parse-page.ts';

/** Asserts that the HTML report shows every value of the JSON report unchanged. */
export function expectSameMetrics(page: string, json: JsonReport): void {
  const fields = pageFields(page);
  const { advice, safety_only: isSafetyOnly, checks, latency_ms, ok, ...rest } = json;
  expect(page.includes(`What to change.</b> ${escaped(advice ?? '')}`)).toBe(advice !== null);
  expect(page.includes('No bounds were set')).toBe(isSafetyOnly);
  expect(ok).toBe(fields.get('verdict') === 'pass');
  const flat = {
    ...rest,
    'latency_ms.p50': latency_ms.p50,
    'latency_ms.p99': latency_ms.p99,
    'latency_ms.p999': latency_ms.p999,
  };
  const shown = Object.entries(flat).map(([name, value]) => {
    const text = fields.get(name);
    if (text === undefined) return [name, name === 'run_hash' ? null : undefined];
    return [name, typeof value === 'string' ? text : parseFigure(text)];
  });
  expect(Object.fromEntries(shown)).toEqual(flat);
  expect([...fields.keys()].filter((name) => !(name in flat))).toEqual([]);
  expect(checksOf(page)).toEqual(checks.toSorted((a, b) => Number(a.pass) - Number(b.pass)));
}
