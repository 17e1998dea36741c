import { defineConfig } from 'vitest/config';

/** `npm run installs`: real installs from the npm registry, used on the ports of `up`. */
export default defineConfig({
  test: {
    include: ['test/install/**/*.test.ts'],
    fileParallelism: false,
    reporters: ['verbose'],
    testTimeout: 1_200_000,
    hookTimeout: 120_000,
  },
});
