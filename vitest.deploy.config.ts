import { defineConfig } from 'vitest/config';

/** `npm run deployments`: the files of deploy/, each checked by the real tool that reads it. */
export default defineConfig({
  test: {
    include: ['test/deploy/**/*.test.ts'],
    fileParallelism: false,
    reporters: ['verbose'],
    testTimeout: 180_000,
    hookTimeout: 300_000,
  },
});
