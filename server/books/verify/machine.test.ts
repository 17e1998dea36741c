import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RandomWorld } from '../../../ledger/testing/random-world.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { BooksWriter } from '../write/writer.ts';
import { type BooksMismatch, verifyBooks } from './verify.ts';

/**
 * Commits the write batches of a random workload's state machine to `file`, and returns the first
 * difference that verification finds, or null.
 */
function differenceAfter(file: string, worldSeed: number, steps: number[]): BooksMismatch | null {
  rmSync(file, { force: true });
  prepareFile(file, 1, 'c');
  const writer = new BooksWriter(file, 1);
  const world = new RandomWorld(worldSeed, false);
  world.unit.onWriteBatch = (batch) => writer.commit(structuredClone(batch));
  for (const step of steps) world.step(step);
  world.end();
  writer.close();
  return verifyBooks(file, () => {}).difference;
}

test('books that the state machine fills pass verification, for any requests', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-verify-machine-'));
  const seed = fc.integer({ min: 0, max: 0xffff_ffff });
  const steps = fc.array(seed, { minLength: 20, maxLength: 120, size: 'max' });
  try {
    await fc.assert(
      fc.property(seed, steps, (worldSeed, stepSeeds) => {
        expect(differenceAfter(booksFile(folder, 1), worldSeed, stepSeeds)).toBe(null);
      }),
      { numRuns: 12 },
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
