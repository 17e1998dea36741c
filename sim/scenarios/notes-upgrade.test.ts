import { expect, it } from 'vitest';
import { Outcome } from '../load/request-log.ts';
import { parsePlan } from '../plan/parse.ts';
import { runPlan } from '../run/run-plan.ts';

it('notes, erasures and blocks hold throughout an upgrade', () => {
  const shares = { crossings: 0.5, twoPhase: 0, chains: 0.2, reads: 0.1, repeats: 0.2 };
  const plan = parsePlan({
    ...{ drill: 'swarm', seed: 1, topology: '1-1-1', weights: '1:1:0', units: 2 },
    durationMs: 2_000,
    load: {
      ...{ perSecond: 60, accounts: 8, popularity: 'uniform', shape: 'steady', ...shares },
      ...{ notes: 0.7, erasures: 0.15, blocks: 0.1 },
    },
    faults: [1, 2, 3].map((server) => ({
      atMs: 200 * server,
      forMs: 50,
      what: { kind: 'upgrade', at: { server } },
    })),
  });
  const { findings, requests, checksMade } = runPlan(plan);
  expect(findings).toEqual([]);
  expect(requests.outcome).not.toContain(Outcome.unapplied);
  expect(checksMade['erased notes in no file']).toBeGreaterThan(0);
});
