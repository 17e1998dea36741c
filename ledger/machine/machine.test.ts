import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { RandomWorld } from '../testing/random-world.ts';

describe('a unit and the model', () => {
  it('agree on every result, balance, event and deadline, whatever is requested, evicted and looked up again', async () => {
    const seed = fc.integer({ min: 0, max: 0xffff_ffff });
    const steps = fc.array(seed, { maxLength: 120, size: 'max' });
    await fc.assert(
      fc.property(seed, steps, (worldSeed, stepSeeds) => {
        const world = new RandomWorld(worldSeed, false);
        for (const step of stepSeeds) world.step(step);
        world.end();
      }),
      { numRuns: 30 },
    );
  });
});
