import { defineConfig, type OxlintOverride } from 'oxlint';

const CORES = ['server/core', 'consensus', 'ledger'];
const STORAGE = ['server/audit', 'server/books', 'server/system', ...CORES];
const SERVER = ['server/node', 'server/api', 'server/arbiter', ...STORAGE];

/**
 * Which part of the house may import which, besides itself. Imports run one way.
 * docs/concepts/architecture.md says what the parts are; test/house.ts checks this table.
 */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  proto: [],
  'proto/flow': [],
  package: [],
  consensus: [],
  ledger: [],
  'server/console': ['proto'],
  'server/core': ['consensus', 'ledger', 'proto'],
  'server/system': [...CORES, 'package', 'proto'],
  'server/books': ['server/system', ...CORES, 'package', 'proto'],
  'server/audit': ['server/books', 'server/system', ...CORES, 'package', 'proto'],
  'server/arbiter': ['server/system', 'server/core', 'package', 'proto'],
  'server/api': [
    'server/console',
    'server/arbiter',
    ...STORAGE,
    'package',
    'proto',
    'client',
    'bank',
  ],
  'server/node': ['server/api', 'server/arbiter', ...STORAGE, 'package', 'proto', 'bank'],
  client: ['proto'],
  bank: ['client'],
  sim: ['server/books', 'server/core', 'consensus', 'ledger', 'proto'],
  'tools/terminal': ['server/core', 'client', 'proto'],
  'tools/cluster': ['server/system', 'server/core', 'client'],
  'tools/local': ['server/audit', 'server/system', 'server/core'],
  'tools/audit': ['tools/cluster', 'tools/local', 'tools/terminal', ...STORAGE, 'client'],
  'tools/backup': ['proto', 'package', ...SERVER],
  'tools/feed': ['tools/backup', 'server/system', 'server/core', 'client', 'proto'],
  'tools/witness': ['tools/terminal', 'server/system', 'ledger'],
  'tools/promote': ['tools/terminal', 'package', 'proto', ...SERVER],
  'tools/migrate': ['tools/terminal', 'bank', 'client'],
  'tools/salvage': ['tools/promote', 'tools/terminal', ...SERVER, 'client', 'bank'],
  'tools/doctor': SERVER,
  'tools/health': ['server/system', 'consensus', 'client'],
  'tools/audit-reports': ['tools/terminal', ...SERVER, 'client', 'bank', 'proto'],
  'tools/init': ['tools/terminal', ...SERVER, 'client', 'package'],
  'tools/statements': ['tools/audit-reports', 'tools/terminal', 'ledger', 'client', 'bank'],
  'tools/swarm': ['tools/terminal', 'sim', 'package'],
  live: [
    'tools/audit',
    'tools/cluster',
    'tools/local',
    'tools/terminal',
    'tools/migrate',
    'sim',
    ...SERVER,
    'client',
  ],
  bench: [
    'live',
    'tools/cluster',
    'tools/local',
    'tools/feed',
    'sim',
    ...SERVER,
    'client',
    'bank',
    'package',
  ],
  cmd: ['tools', 'sim', ...SERVER, 'server/console', 'client', 'bank', 'package', 'proto'],
  docs: ['client'],
  scripts: [],
};

/** These commands start or found clusters on this machine. No others may import `live` and `bench`. */
export const LOCAL_COMMANDS: readonly string[] = [
  'cmd/backup/local-founding.ts',
  'cmd/bank/demo.ts',
  'cmd/bench/',
  'cmd/demo/',
  'cmd/drill/',
  'cmd/servers/up.ts',
];

/** Parts without clock, randomness, I/O and promises, with the packages that each may use. */
export const PURE: Readonly<Record<string, readonly string[]>> = {
  consensus: [],
  ledger: [],
  'proto/flow': [],
  'server/core': ['@bufbuild/protobuf', 'protobufjs'],
};
const PURE_MODULES = ['node:assert/strict', 'node:buffer', 'node:util', 'node:zlib'];
/** What is pure of node:crypto: with the same input it gives the same output. */
const PURE_CRYPTO = [
  'createCipheriv',
  'createHash',
  'createPrivateKey',
  'createPublicKey',
  'Hash',
  'hash',
  'KeyObject',
  'sign',
  'verify',
];
const CLOCKS = ['Date', 'performance', 'Temporal'];
const TIMERS = ['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'];
const ESCAPES = ['globalThis', 'global', 'require', 'eval'];
const OUTSIDE = [
  'process',
  'console',
  'crypto',
  'fetch',
  'Worker',
  'MessageChannel',
  'BroadcastChannel',
  'WeakRef',
  'FinalizationRegistry',
  'Intl',
  'Promise',
];
const IMPURE_MEMBERS = [
  { object: 'Math', property: 'random' },
  ...['localeCompare', 'toLocaleString', 'toLocaleLowerCase', 'toLocaleUpperCase'].map(
    (property) => ({ property }),
  ),
];
/** The simulated world writes reports, but knows no time and no chance other than its seed's. */
const CLOSED_TO_SIM = [
  'node:timers',
  'node:timers/promises',
  'node:perf_hooks',
  'node:child_process',
  'node:worker_threads',
];

const TESTS = ['**/*.test.ts', '**/*.conformance.ts', '**/testing/**'];
const FOR_TESTS_ONLY = {
  regex: '(/testing/|\\.(test|conformance)\\.ts$)',
  message: 'This is for tests only.',
};

function packagesBut(allowed: readonly string[]) {
  const open = ['./**', '../**', '.', '..', 'node:crypto', ...PURE_MODULES, ...allowed];
  const group = ['*', ...open.map((name) => `!${name}`)];
  return { group, message: 'Pure parts have no clock, randomness or I/O.' };
}

function partRules(part: string): OxlintOverride[] {
  const files = [`${part}/**/*.ts`];
  const packages = PURE[part];
  const paths =
    packages === undefined ? [] : [{ name: 'node:crypto', allowImportNames: PURE_CRYPTO }];
  const patterns = [FOR_TESTS_ONLY];
  const inSim = part === 'sim' ? CLOSED_TO_SIM.map((name) => ({ name })) : [];
  return [
    {
      files,
      excludeFiles: TESTS,
      rules: {
        'no-restricted-imports': [
          'error',
          {
            paths: [...paths, ...inSim],
            patterns: packages === undefined ? patterns : [...patterns, packagesBut(packages)],
          },
        ],
      },
    },
  ];
}

export default defineConfig({
  plugins: ['typescript', 'oxc', 'import'],
  categories: { correctness: 'error' },
  options: { typeAware: true },
  rules: {
    'typescript/await-thenable': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'import/no-absolute-path': 'error',
    'import/no-cycle': 'error',
  },
  overrides: [
    ...Object.keys(MAY_IMPORT).flatMap(partRules),
    {
      // These are functions that call each other, in a file for each subject.
      files: ['consensus/**/*.ts', ...TESTS],
      rules: { 'import/no-cycle': 'off' },
    },
    {
      files: Object.keys(PURE).map((part) => `${part}/**/*.ts`),
      excludeFiles: TESTS,
      rules: {
        'no-restricted-globals': ['error', ...CLOCKS, ...TIMERS, ...ESCAPES, ...OUTSIDE],
        'no-restricted-properties': ['error', ...IMPURE_MEMBERS],
        'oxc/no-async-await': 'error',
      },
    },
    {
      files: ['sim/**/*.ts'],
      excludeFiles: TESTS,
      rules: {
        'no-restricted-globals': ['error', ...CLOCKS, ...TIMERS, ...ESCAPES],
        'no-restricted-properties': ['error', { object: 'Math', property: 'random' }],
      },
    },
    {
      // A process of its own removes the files of the books, and no run hears of it.
      files: ['sim/books/folder.ts'],
      rules: { 'no-restricted-imports': 'off' },
    },
    {
      // This file closes what the others of its part may not name.
      files: ['sim/world/no-entropy.ts'],
      rules: {
        'no-restricted-globals': 'off',
        'no-restricted-imports': 'off',
        'no-restricted-properties': 'off',
      },
    },
  ],
  ignorePatterns: ['node_modules', 'coverage', 'data', 'dist', 'tmp'],
});
