import { defineConfig } from 'vitest/config';

// Some tests load a server's configuration in their own process, which refuses any EVENKEEL_
// variable that is not a setting. So the seed moves to another name.
process.env.LIVE_SEED ??= process.env.EVENKEEL_SEED ?? '1';
delete process.env.EVENKEEL_SEED;

/** The files in `clients/` that test one library at a time. The others test all clients together. */
const LIBRARY_TESTS = 'java|go|python|manual|sbom';

/**
 * The live suites of `.ci/long`, each with a glob of its file names. `.ci/run` also runs `smoke`.
 */
const SUITES = {
  smoke: '{failover,commands,recipes,readme-client}',
  banking:
    '{audit-bundle,audit-papers,audit-reports,bank*,blocks,deposit-*,erasure,loan*,notes*,statement*}',
  operations:
    '{catch-up,certificates,founders,leaver,machines,members,memory-limit,moving-over,releases,repairs,rollbacks,rooms,runbook,skipped-release,tls-switch,unit-commands,upgrade}',
  cities: '{arbiter*,city-*,promote*,salvage*,superseded,way-back}',
  years: '{archive*,backup,bases,default-layout,growth,*keepers,spare-units}',
  witness: 'witness',
  alerts: 'alerts',
  feeds: 'feed-*',
  browser: '{console*,drill-report}',
  languages: '{grpcurl,openapi,python-client}',
  clients: `clients/!(${LIBRARY_TESTS})`,
  libraries: `clients/@(${LIBRARY_TESTS})`,
  benches: '{bench*,peers}',
};

const filesOf = (names: string): string => `test/live/${names}.test.ts`;

/**
 * `npm run live`: real processes, real gRPC, real kill -9. One file, and so one cluster, at a time.
 */
export default defineConfig({
  test: {
    projects: [
      ...Object.entries(SUITES).map(([name, names]) => ({
        extends: true as const,
        test: { name, include: [filesOf(names)] },
      })),
      {
        extends: true,
        test: {
          name: 'rest',
          include: [filesOf('**/*')],
          exclude: Object.values(SUITES).map(filesOf),
        },
      },
    ],
    pool: 'forks',
    fileParallelism: false,
    sequence: { concurrent: false },
    // These timeouts only end a hang: a busy machine must not reach them.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    teardownTimeout: 10_000,
  },
});
