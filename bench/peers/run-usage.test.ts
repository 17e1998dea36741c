import { expect, it } from 'vitest';
import { threadUsageBy } from '../threads.ts';
import { runUsage, type UsageSample } from './run-usage.ts';

function reading(seconds: number, us: number): UsageSample {
  const threads = threadUsageBy((field) => (field === 'auditUs' ? us : 0));
  return { atMs: seconds * 1_000, serverCpuUs: us, clientCpuUs: us / 10, threads };
}

it('adds a tenth of the seal to a run of a minute', () => {
  const [before, settled, sealed] = [reading(5, 100), reading(67, 1_100), reading(77, 1_600)];
  expect(runUsage({ before, settled, sealed }, 60)).toMatchObject({
    settledSeconds: 63,
    serverCpuUs: 1_050,
    clientCpuUs: 105,
    seal: { seconds: 10, serverCpuUs: 500, share: 0.1 },
    threads: { auditUs: 1_050, booksUs: 0 },
  });
});

it('counts a peer until it has settled', () => {
  const before = { ...reading(5, 100), threads: undefined };
  expect(runUsage({ before, settled: reading(67, 1_100), sealed: null }, 60)).toEqual({
    settledSeconds: 62,
    serverCpuUs: 1_000,
    clientCpuUs: 100,
  });
});
