import { expect, it } from 'vitest';
import { jsonLine } from './json.ts';
import { reportOf } from './report.ts';
import { reportText } from './terminal.ts';
import { failover } from './testing/failover.ts';

const report = reportOf(failover(), {
  hypothesis: 'It holds.',
  bounds: { availability: 0.9 },
  again: 'drill run zone-loss --seed 7',
});

it('has the agreed fields on one line', () => {
  const line = jsonLine(report);
  expect(line).not.toContain('\n');
  const { checks, ...fields } = JSON.parse(line);
  expect(fields).toEqual({
    drill: 'zone-loss',
    safety_only: false,
    advice: null,
    seed: 7,
    mode: 'simulated',
    topology: '1-1-1',
    verdict: 'pass',
    offered_per_second: 100,
    transfers_per_second: 100,
    availability: 0.95,
    answered_within_2s: 1,
    acknowledged: 400,
    acknowledged_lost: 0,
    rto_ms: 450,
    longest_gap_ms: 450,
    latency_ms: { p50: 5, p99: 370, p999: 450 },
    run_hash: 'c0ffee',
    ok: true,
  });
  expect(checks[0]).toEqual({
    check: 'availability',
    bound: 'at least 90 %',
    measured: '95 %',
    pass: true,
  });
});

it('says the same in words', () => {
  const text = reportText(report);
  expect(text).toContain('zone-loss: PASS');
  expect(text).toContain('T4  every unit answers again  1.45 s');
  expect(text).toContain('again: drill run zone-loss --seed 7');
});
