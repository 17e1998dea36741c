import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

// Test files, and the threads and processes that they start, load the same modules hundreds of
// times: strip and compile each once. Node checks the cache against the source.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(
  new URL('node_modules/.cache/node-compile', import.meta.url),
);

export default defineConfig({
  test: {
    setupFiles: ['test/seed.ts'],
    include: ['**/*.test.ts'],
    // Live tests start real processes and inject real faults: they have a command of their own.
    exclude: ['**/node_modules/**', 'test/live/**', 'test/install/**', 'test/deploy/**'],
    // Processes, not threads: native addons and process-wide handlers stay apart.
    pool: 'forks',
    maxWorkers: 2,
    // A process for each file took a third of the time. So a test puts back what it changes of its
    // process, and a module that several files import keeps nothing that one of them takes away.
    isolate: false,
    // Node runs the modules as it does in production, not vite's rewriting of them, in which each
    // call of an import is a property access.
    experimental: { viteModuleRunner: false },
    // Far above what any test needs: machines are busy at times, and only a hang should fail by it.
    testTimeout: 60_000,
    hookTimeout: 20_000,
    teardownTimeout: 10_000,
  },
});
