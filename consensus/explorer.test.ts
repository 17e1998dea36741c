import { describe, expect, it } from 'vitest';
import { explore, exploreMany } from './testing/explorer.ts';
import { noCounts, pathsMissed } from './testing/explorer-counts.ts';

// These walks are short, and `testing/explorer-main.ts` walks on as long as one likes. A failure
// names the seed that repeats it.
const SEED = Number(process.env.EVENKEEL_SEED ?? 1);

describe('random walks', () => {
  it.each([3, 5])('keep %d servers safe, and live again once healed', (size) => {
    const report = exploreMany({ seed: SEED, size, steps: 50_000, walkSteps: 5_000 });
    // A walk as short as this may miss the rarest paths.
    for (const name of ['elections', 'crashes', 'commits', 'reads', 'snapshots'] as const)
      expect([name, report[name]]).not.toEqual([name, 0]);
    expect(report.simpleChanges + report.jointChanges).toBeGreaterThan(0);
  });

  it('let late votes elect a leader of a term that is long over', () => {
    const report = explore({ seed: 741_627_393, size: 5, steps: 500 });
    expect(report.commits).toBeGreaterThan(0);
  });

  it('are no proof when a path was never met', () => {
    expect(pathsMissed({ ...noCounts(), steps: 200_000, elections: 1 })).toContain('snapshots');
    expect(pathsMissed({ ...noCounts(), steps: 1_000 })).toEqual([]);
  });

  it('repeat exactly under the same seed', () => {
    const options = { seed: SEED + 99, size: 3, steps: 1_000 };
    expect(explore(options)).toEqual(explore(options));
  });

  it('detect a caller that reports writes as durable without a sync', () => {
    const options = { seed: SEED, size: 3, steps: 50_000, walkSteps: 5_000 };
    expect(() => exploreMany({ ...options, skipDurability: true })).toThrow(/seed \d+, size 3/);
  });
});
