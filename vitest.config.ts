import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

// Test files, and the threads and processes that they start, load the same modules hundreds of
// times: strip and compile each once. Node checks the cache against the source.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(
  new URL('node_modules/.cache/node-compile', import.meta.url),
);

// Test files share a process, and any of them may open its first database (books/file/untouched.ts).
process.env.SQLITE_USE_URI = '1';

/** These tests start real servers, packages or containers, and have commands of their own. */
const ELSEWHERE = ['**/node_modules/**', 'test/live/**', 'test/install/**', 'test/deploy/**'];

/** These take too long for `.ci/run`, so only `.ci/long` runs them. */
const LONG = [
  'server/api/metrics/rules.test.ts',
  'server/books/{snapshot/crash,snapshot/runs,file/checksums/pages,storage/books,storage/crash,upgrade/convert,upgrade/damage,verify/flips}.test.ts',
  'sim/scenarios/{consistent-reads,copy-loss,log-damage,members,repair}.test.ts',
  'server/audit/{damage,export/dishonest-bank}.test.ts',
  'test/{backup,backup-access-log,backup-erasure,bank-lives,bank-neighbour,bank-overdrafts,bank-salvage,salvage}.test.ts',
  'test/bank-{closing,instalments,late,overdrawn,servicing,strays,term-deposits,twins}.test.ts',
];

/** Of the rest, `npm run slow` runs these, and `npm test` all others (docs/internals/hacking.md). */
const SLOW = [
  // Real sockets, threads, files and processes.
  'server/{api,arbiter,audit,books,node,system}/**/*.test.ts',
  'client/bad-servers.test.ts',
  'cmd/{access,cert,replay,servers}/*.test.ts',
  'cmd/program.test.ts',
  'scripts/*.test.ts',
  'tools/backup/store/s3-store.test.ts',
  'tools/doctor/*.test.ts',
  'test/{backup-horizon,bank*,client-*,long,old-books,server-bundle}.test.ts',
  'test/docs/client-page.test.ts',
  'test/mutants/*.test.ts',
  // Whole simulated clusters.
  'sim/{books,load,plan,regressions,run,scenarios}/**/*.test.ts',
  'sim/{capacity/probe,world/served-gateway}.test.ts',
  'cmd/drill/{report,own-cluster}.test.ts',
  'test/envelopes.test.ts',
  // Very many cases.
  'consensus/quorum-exhaustive.test.ts',
  'ledger/audit/published-proofs.test.ts',
  'server/core/codec/fuzz.test.ts',
  'test/random-bundles.test.ts',
  'tools/migrate/generate/*.test.ts',
];

export default defineConfig({
  test: {
    setupFiles: ['test/seed.ts', 'test/simulated-books.ts'],
    projects: [
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['**/*.test.ts'],
          exclude: [...ELSEWHERE, ...LONG, ...SLOW],
        },
      },
      { extends: true, test: { name: 'slow', include: SLOW, exclude: [...ELSEWHERE, ...LONG] } },
      // One of these mocks a module, which has no effect once an earlier file has loaded it.
      { extends: true, test: { name: 'long', include: LONG, isolate: true } },
    ],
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
    testTimeout: 300_000,
    hookTimeout: 120_000,
    teardownTimeout: 10_000,
  },
});
