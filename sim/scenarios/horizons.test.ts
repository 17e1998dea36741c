import { expect, it } from 'vitest';
import { parsePlan } from '../plan/parse.ts';
import { runPlan } from '../run/run-plan.ts';

it('a server that was away while others archived starts anew, and all keep their promises', () => {
  const shares = { crossings: 0.5, twoPhase: 0.3, chains: 0.2, reads: 0.1, repeats: 0 };
  const archive = (atMs: number, more: object) => {
    return { atMs, forMs: null, what: { kind: 'archive', ageMs: 0, ...more } };
  };
  const plan = parsePlan({
    ...{ drill: 'swarm', seed: 2, topology: '1-1-1', weights: '1:1:0', units: 2 },
    durationMs: 3_000,
    load: {
      ...{ perSecond: 120, accounts: 8, popularity: 'uniform', shape: 'steady', ...shares },
      ...{ wideChains: 0.5, unnamed: 0.3, notes: 0.2, old: 0.4 },
    },
    faults: [
      { atMs: 800, forMs: 2_000, what: { kind: 'crash', at: { server: 3 }, books: 'kept' } },
      archive(0, { keep: { from: 2, to: 2 } }),
      archive(900, { retireMs: 300 }),
    ],
  });
  const { findings, coverage, checksMade, log } = runPlan(plan);
  expect(findings).toEqual([]);
  expect(log.map(({ text }) => text).join()).toContain('so it starts anew');
  expect(checksMade['backup and books hold all']).toBe(2 * (2 + 3));
  const paths = ['id_too_old', 'exists_archived', 'pending_transfer_archived', 'read archived'];
  expect(paths.filter((path) => !coverage[path])).toEqual([]);
});
