import { defineConfig, type OxlintOverride } from 'oxlint';

/**
 * Which part of the house may import which, besides itself. Imports run one way.
 * docs/architecture.md says what the parts are; test/house.ts keeps the rules that no linter has.
 */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  proto: [],
  package: [],
  page: [],
  patience: [],
  consensus: [],
  ledger: [],
  console: ['proto'],
  'server/core': ['consensus', 'ledger', 'patience', 'proto'],
  'server/node': ['server/core', 'consensus', 'ledger', 'console', 'package', 'proto'],
  client: ['patience', 'proto'],
  bank: ['client'],
  feed: ['backup', 'client', 'proto'],
  compare: ['client'],
  sim: ['server/core', 'consensus', 'ledger', 'patience', 'page'],
  backup: ['server/node', 'server/core', 'consensus', 'ledger'],
  live: ['server/node', 'server/core', 'consensus', 'ledger', 'client'],
  bench: [
    'live',
    'server/node',
    'server/core',
    'consensus',
    'ledger',
    'client',
    'bank',
    'feed',
    'package',
    'page',
  ],
  cmd: [
    'backup',
    'bank',
    'bench',
    'compare',
    'feed',
    'live',
    'sim',
    'server/node',
    'server/core',
    'consensus',
    'ledger',
    'client',
    'package',
  ],
  docs: ['client'],
  scripts: [],
};

/** Parts without clock, randomness, I/O and promises, with the packages that each may use. */
export const PURE: Readonly<Record<string, readonly string[]>> = {
  consensus: [],
  ledger: [],
  patience: [],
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

/** Tests of the server find free ports as local clusters do. */
const MAY_IMPORT_IN_TESTS: Readonly<Record<string, readonly string[]>> = {
  'server/node': ['live'],
};

/** What may not be imported from a part: relative paths that lead to another one. */
function otherParts(part: string, isTest: boolean) {
  const allowed = [part, ...MAY_IMPORT[part]!, ...((isTest && MAY_IMPORT_IN_TESTS[part]) || [])];
  const closed = [...Object.keys(MAY_IMPORT), 'test'].filter((other) => !allowed.includes(other));
  // Within server/ the way to the neighbour doesn't lead through the folder that they share. Other
  // parts lie two steps up at least, while `../feed/` is a room of the server's own.
  const further = part.startsWith('server/') ? '\\.\\./' : '';
  const paths = closed.map((other) =>
    other.startsWith('server/') ? other.replace('server/', '(server/)?') : further + other,
  );
  const message = `${part} may import ${MAY_IMPORT[part]!.join(', ') || 'nothing else of ours'}: see MAY_IMPORT.`;
  return { regex: `^(\\.\\./)+(${paths.join('|')})/`, message };
}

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
  const patterns = [otherParts(part, false), FOR_TESTS_ONLY];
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
    {
      files: TESTS.map((pattern) => `${part}/${pattern}`),
      rules: { 'no-restricted-imports': ['error', { patterns: [otherParts(part, true)] }] },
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
      files: ['consensus/**/*.ts', 'sim/check/reference/**/*.ts', ...TESTS],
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
