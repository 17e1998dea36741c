import { describe, expect, it } from 'vitest';
import type { RunRecord } from '../../run/record.ts';
import { jsonOf } from '../json.ts';
import { reportOf } from '../report.ts';
import { failover, faultSeen, HEALTHY } from '../testing/failover.ts';
import { checksOf } from '../testing/parse-page.ts';
import { logOf, PLAN } from '../testing/records.ts';
import { expectSameMetrics } from '../testing/same-metrics.ts';
import { runPage } from './page.ts';

const reportFor = (change: Partial<RunRecord> = {}) =>
  reportOf(failover(change), {
    hypothesis: 'When hz1 goes, the rest serves on.',
    bounds: { availability: 0.951, answeredWithin2s: 0.999, rtoMs: 800 },
    again: "drill run zone-loss --seed 7 --rate '<100>'",
  });

/** A run in which everything possible went wrong. */
const BAD: Partial<RunRecord> = {
  mode: 'live',
  runHash: null,
  requests: logOf(HEALTHY.map((row, i) => (i % 3 === 0 ? { ...row, done: null } : row))),
  faults: [faultSeen({ text: '<b>hz1</b>', bit: false, endedMs: null })],
  findings: [{ check: 'books equal', text: 'unit 1 < unit 2' }],
  acknowledged: { acknowledged: 12_345, found: 12_343, lost: ['0xab', '0xcd'] },
  log: [{ atMs: 1_200, server: 2, level: 'warn', text: 'nothing heard & waiting' }],
};

describe('the page of a run', () => {
  it.each([
    ['good', {}],
    ['bad', BAD],
    ['without a request', { requests: logOf([]) }],
  ])('shows the metrics of the JSON line: %s', (_, change) => {
    const report = reportFor(change);
    expectSameMetrics(runPage(report), jsonOf(report));
  });

  it('begins with the verdict and the timeline, and has the checks below them', () => {
    const page = runPage(reportFor());
    expect(page).toMatch(/<p class="verdict .*<\/p>\n<\/header>\n<section><h2>Timeline</);
    const titles = [...page.matchAll(/<h2>(.*?)</g)].map(([, title]) => title);
    expect(titles.slice(0, 3)).toEqual(['Timeline', 'Checks', 'Figures']);
  });

  it('names a failed check in the verdict and shows it, and collapses the passed ones', () => {
    const page = runPage(reportFor());
    expect(page).toMatch(/1 of \d+ checks failed \(availability\)/);
    const dirty = page.replace(/<details>.*?<\/details>/g, '');
    expect(checksOf(dirty).map(({ check }) => check)).toEqual(['availability']);
  });

  it('notices a metric that differs', () => {
    const report = reportFor();
    const json = { ...jsonOf(report), longest_gap_ms: 450.1 };
    expect(() => expectSameMetrics(runPage(report), json)).toThrow();
  });

  it('opens without a network, and is complete without its script', () => {
    const page = runPage(reportFor());
    expect(page).toContain("default-src 'none'");
    expect(page).not.toMatch(/https?:|<link|<img|src=|url\((?!#)|@import/);
    expect(page.indexOf('<script>')).toBeGreaterThan(page.indexOf('</footer>'));
  });

  it('shows hypothesis, faults, milestones, proofs, budget and the command', () => {
    const page = runPage(reportFor());
    for (const text of [
      'When hz1 goes, the rest serves on.',
      'hz1 goes',
      'every unit answers again',
      '1.45 s',
      'ledger 978, unit 1',
      'zone lost',
      'twice a year',
      "--rate '&lt;100&gt;'",
    ]) {
      expect(page).toContain(text);
    }
  });

  it('shows what went wrong, with all markup escaped', () => {
    const page = runPage(reportFor(BAD));
    for (const text of [
      'unit 1 &lt; unit 2',
      '&lt;b&gt;hz1',
      '0xab\n0xcd',
      'heard &amp; waiting',
    ]) {
      expect(page).toContain(text);
    }
    expect(page).not.toContain('<b>hz1');
    expect(page).toContain('2 transfers lost');
  });

  it('has well-formed drawings, with a row a unit and a bar a fault', () => {
    const faults = Array.from({ length: 20 }, (_, i) =>
      faultSeen({ atMs: 150 * (i + 1), endedMs: 150 * (i + 1) + 50, unitsHit: [1, 64] }),
    );
    const leaders = Array.from({ length: 64 }, (_, i) => ({
      atMs: 0,
      unit: i + 1,
      server: 1,
      term: 1,
    }));
    const page = runPage(reportFor({ plan: { ...PLAN, units: 64 }, faults, leaders }));
    const [whole] = page.match(/<svg viewBox[\s\S]*?<\/svg>/g) ?? [];
    expect(whole!.match(/<rect class="fault"/g)).toHaveLength(20);
    // One more bar stands in the legend.
    expect(whole!.match(/<rect class="zone zone-0"/g)).toHaveLength(65);
    expect(page).not.toMatch(/NaN|Infinity|undefined/);
    expectBalanced(page.slice(page.indexOf('<body>'), page.indexOf('</html>')));
  });

  it('renders any run: without faults, very short, or a day long', () => {
    for (const change of [
      { faults: [], leaders: [] },
      { loadEndedMs: 0, endedMs: 0, faults: [] },
      { loadEndedMs: 86_400_000, endedMs: 86_460_000 },
      { requests: logOf([]), money: [], checksMade: {}, coverage: {} },
    ]) {
      const page = runPage(reportFor(change));
      expect(page).not.toMatch(/NaN|Infinity|undefined/);
    }
  });
});

/** Asserts that all elements are closed in the right order. */
function expectBalanced(html: string): void {
  const open: string[] = [];
  const text = html.replace(/<script>[\s\S]*?<\/script>/g, '');
  for (const [, end, name, empty] of text.matchAll(/<(\/?)(\w+)[^>]*?(\/?)>/g)) {
    if (empty === '/') continue;
    if (end === '/') expect(open.pop()).toBe(name);
    else open.push(name!);
  }
  expect(open).toEqual([]);
}
