import { defineConfig } from 'vitest/config';

/**
 * `npm run installs`: real installs from the npm registry. They use the default ports of `evenkeel
 * up`, so they run one at a time.
 */
export default defineConfig({
  test: {
    include: ['test/install/**/*.test.ts'],
    fileParallelism: false,
    reporters: ['verbose'],
    testTimeout: 1_200_000,
    hookTimeout: 120_000,
  },
});
