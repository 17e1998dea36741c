import { expect, it } from 'vitest';
import { drillReportsOf } from './report.ts';

const RUN = {
  ...{ drill: 'zone-loss', seed: 7, mode: 'simulated', topology: '1-1-1', verdict: 'fail' },
  ...{ transfers_per_second: 100, availability: 0.5, acknowledged: 4, acknowledged_lost: 1 },
  ...{ rto_ms: null, longest_gap_ms: 450, latency_ms: { p50: 1, p99: null } },
  checks: [{ check: 'lost', bound: '0', measured: '1', pass: false }],
};
const line = (changes: object) => JSON.stringify({ ...RUN, ...changes });

it('reads a line for each run', () => {
  expect(drillReportsOf(`${line({})}\n${line({ verdict: 'pass' })}\n`)).toMatchObject([
    { drill: 'zone-loss', passed: false, lost: 1, recoveryMs: null, checks: [{ pass: false }] },
    { passed: true },
  ]);
});

it('reads runs separated by empty lines, and runs that span many lines', () => {
  const text = `${line({})}\r\n\r\n${JSON.stringify({ ...RUN, seed: 8 }, null, 2)}\n`;
  expect(drillReportsOf(text).map(({ seed }) => seed)).toEqual([7, 8]);
});

it('does not mistake a colon in a string for a key', () => {
  const drill = '":"\\';
  expect(drillReportsOf(line({ drill }))).toMatchObject([{ drill }]);
});

it.each([
  ['', /contains no report in JSON/],
  ['<html>hello</html>', /contains no report in JSON/],
  ['null', /a run is not an object/],
  ['{"format":"evenkeel run 1"}', /'evenkeel drill report' makes its report/],
  [line({ drill: { type: 'script' } }), /drill is not a text/],
  [line({ availability: '1' }), /availability is not a number/],
  [line({}).replace(/}$/, ',"verdict":"pass"}'), /a key twice/],
  [line({}).replace('"pass":false', '"pass":false,"pass":true'), /a key twice/],
  [line({ checks: 3 }), /checks are not a list/],
])('refuses %j', (text, why) => {
  expect(() => drillReportsOf(text)).toThrow(why);
});
