import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';

// Test files, and the threads and processes that they start, load the same modules hundreds of
// times. The cache strips and compiles each once, and Node validates it against the source.
process.env.NODE_COMPILE_CACHE ??= fileURLToPath(
  new URL('node_modules/.cache/node-compile', import.meta.url),
);

// Test files share a process, and any of them may be the first to open a database, by which time
// this must be set (server/books/file/untouched.ts).
process.env.SQLITE_USE_URI = '1';

/**
 * Tests that start real servers, packages or containers. They have their own vitest configurations.
 */
const ELSEWHERE = ['**/node_modules/**', 'test/live/**', 'test/install/**', 'test/deploy/**'];

/** Tests that take too long for `.ci/run`, and that only `.ci/long` runs. */
const LONG = [
  'sim/regressions/*.test.ts',
  'cmd/{drill/user-cluster,servers/verify-books}.test.ts',
  'scripts/bootstrap.test.ts',
  'server/api/access/{administration,authority,caller}.test.ts',
  'server/api/metrics/rules.test.ts',
  'server/api/services/{fuzz,refusal-throttle}.test.ts',
  'server/core/codec/fuzz.test.ts',
  'server/system/files/compressed-segment.test.ts',
  'server/books/{storage/reads,storage/storage-thread,verify/damage,write/prune}.test.ts',
  'server/books/{snapshot/crash,snapshot/runs,file/checksums/pages,storage/books,storage/crash,upgrade/convert,upgrade/damage,verify/flips}.test.ts',
  'server/books/{snapshot/check,storage/convert-at-start,verify/verify}.test.ts',
  'sim/{plan/draw,world/served-gateway}.test.ts',
  'sim/{books/books,capacity/probe,plan/apply/injector,run/run-plan,run/swarm}.test.ts',
  'sim/scenarios/{catch-up,consistent-reads,copy-loss,disk-full,horizons,layout-changes,members,promotion,reads,repair}.test.ts',
  'sim/scenarios/{log-cuts,log-damage,log-pages,rollbacks,settled-cuts,spare-units,stale-watches,unhealthy-server,zone-cuts}.test.ts',
  'sim/scenarios/{compaction-under-load,failed-sync,far-books,log-crash,releases,same-run,server-cuts,wrong-clock}.test.ts',
  'server/audit/{damage,export/dishonest-bank,export/mixed-bundles}.test.ts',
  'test/{bank,bank-metrics,mutants/test-runs,old-books,server-bundle}.test.ts',
  'test/{backup,backup-access-log,backup-erasure,backup-horizon,dishonest-clusters,random-bundles,salvage}.test.ts',
  'test/bank-{archived,deposits,lives,mishaps,neighbour,orders,overdrafts,reserved,rights,salvage,servers,terms}.test.ts',
  'test/bank-{bad-overdrafts,imports,round-trip,value-dates,closing,instalments,late,overdrawn,servicing,strays,term-deposits,twins}.test.ts',
];

/**
 * Tests that `npm run slow` runs, except those in LONG. `npm test` runs all remaining ones
 * (docs/internals/hacking.md).
 */
const SLOW = [
  // Real sockets, threads, files and processes.
  'server/{api,arbiter,audit,books,node,system}/**/*.test.ts',
  'client/bad-servers.test.ts',
  'cmd/{access,cert,replay,servers}/*.test.ts',
  'cmd/program.test.ts',
  'tools/backup/store/s3-store.test.ts',
  'tools/doctor/*.test.ts',
  'test/{bank*,client-*,long}.test.ts',
  'test/docs/client-page.test.ts',
  'test/mutants/*.test.ts',
  // Whole simulated clusters.
  'sim/{books,load,plan,run,scenarios}/**/*.test.ts',
  'cmd/drill/report.test.ts',
  'test/envelopes.test.ts',
  // Very many cases.
  'consensus/quorum-exhaustive.test.ts',
  'ledger/audit/published-proofs.test.ts',
  'tools/migrate/generate/*.test.ts',
  // Other files that take two seconds or more.
  'bank/schedule/amortization.test.ts',
  'client/{client,error}.test.ts',
  'cmd/init/init.test.ts',
  'ledger/machine/table.test.ts',
  'server/core/feed/feed.test.ts',
  'server/core/gateway/{booked-everywhere,isolation,old-crossings}.test.ts',
  'sim/check/{history,state}.test.ts',
  'sim/world/world.test.ts',
  'test/archived-proof.test.ts',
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
      // Isolated, because one of these mocks a module, which has no effect once an earlier file has
      // loaded it.
      { extends: true, test: { name: 'long', include: LONG, isolate: true } },
    ],
    // Processes instead of threads, to keep native addons and process-wide handlers apart.
    pool: 'forks',
    maxWorkers: 2,
    // A process per file would cost a third of the run time. So a test must restore any process
    // state that it changes, and a module that several files import must cache nothing that one of
    // them removes.
    isolate: false,
    // Node runs the modules as in production. Vite's rewriting would turn every call of an import
    // into a property access.
    experimental: { viteModuleRunner: false },
    // Far more than any test needs, so that only a hang times out, and not a busy machine.
    testTimeout: 300_000,
    hookTimeout: 120_000,
    teardownTimeout: 10_000,
  },
});
