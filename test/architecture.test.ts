import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MAY_IMPORT } from '../oxlint.config.ts';
import { leaks, partOf, violations } from './architecture.ts';
import { checkoutFiles, readSources } from './sources.ts';

const ROOT = dirname(import.meta.dirname);

describe('the checkout', () => {
  it('keeps the architecture rules', () => {
    const paths = checkoutFiles(ROOT, 'all').filter((path) => path.endsWith('.ts'));
    expect(paths).toContain('test/architecture.test.ts');
    expect(violations(readSources(ROOT, paths))).toEqual([]);
  });

  it('declares nothing by `using` outside of tests, since Node 22 cannot parse that', () => {
    const paths = checkoutFiles(ROOT, 'all').filter((path) =>
      /^(?!test\/).*(?<!\.test)\.ts$/.test(path),
    );
    const sources = readSources(ROOT, paths);
    expect(paths.filter((path) => /^\s*(await )?using \w+ =/m.test(sources[path] ?? ''))).toEqual(
      [],
    );
  });

  // npm drops this line whenever it writes the lock. Without it npm starts node-gyp, which needs
  // Python, make and Node's headers, although the addon comes built.
  it('has "gypfile": false for better-sqlite3 in its lock', () => {
    const lock = JSON.parse(readSources(ROOT, ['package-lock.json'])['package-lock.json']!);
    expect(lock.packages['node_modules/better-sqlite3'].gypfile).toBe(false);
  });

  it('contains no machine paths or registry hosts', () => {
    const paths = checkoutFiles(ROOT, 'tracked');
    expect(paths).toContain('package-lock.json');
    expect(leaks(readSources(ROOT, paths))).toEqual([]);
  });

  it('has no cycles in its table of allowed imports', () => {
    const reach = (part: string, seen: readonly string[]): void => {
      expect(seen).not.toContain(part);
      for (const next of MAY_IMPORT[part] ?? []) reach(next, [...seen, part]);
    };
    for (const part of Object.keys(MAY_IMPORT)) reach(part, []);
  });
});

/** Files of a made-up checkout that breach a rule of the linter. */
const BAD: Readonly<Record<string, string>> = {
  'consensus/package.ts': "import { create } from '@bufbuild/protobuf'; create();",
  'consensus/random.ts': "import { randomBytes } from 'node:crypto'; randomBytes(1);",
  'consensus/testing-tools.ts': "import { x } from './testing/x.ts'; x();",
  'ledger/async.ts': 'export async function f() { return 1; }',
  'ledger/clock.ts': 'export const ms = () => Date.now();',
  'ledger/locale.ts': "export const order = 'a'.localeCompare('b');",
  'proto/flow/clock.ts': 'export const ms = () => performance.now();',
  'server/core/chance.ts': 'export const x = () => Math.random();',
  'server/core/disk.ts': "import { readFileSync } from 'node:fs'; readFileSync('x');",
  'sim/clock.ts': 'setTimeout(() => {}, 1);',
  'sim/process.ts': "import { spawn } from 'node:child_process'; spawn('x');",
};
const GOOD: Readonly<Record<string, string>> = {
  'cmd/all.ts': "import { x } from '../sim/x.ts'; x(Date.now(), Math.random());",
  'consensus/clock.test.ts': "import { x } from './testing/x.ts'; x(Date.now());",
  'ledger/audit/hash.ts': "import { hash } from 'node:crypto'; hash('sha256', 'x');",
  'server/core/room/core.ts': "import { x } from '../../../ledger/x.ts'; x();",
  'sim/report.ts': "import { readFileSync } from 'node:fs'; readFileSync('x');",
};

it('has a linter that finds what is impure or only for tests, and nothing else', () => {
  const root = mkdtempSync(join(tmpdir(), 'evenkeel-lint-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of ['node_modules', 'oxlint.config.ts', 'tsconfig.json'])
    symlinkSync(join(ROOT, name), join(root, name));
  for (const [path, text] of Object.entries({ ...BAD, ...GOOD })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const oxlint = join(ROOT, 'node_modules/.bin/oxlint');
  const { stdout } = spawnSync(oxlint, ['-f', 'unix', '.'], { cwd: root, encoding: 'utf8' });
  const found = stdout.match(/^[^ :]+\.ts(?=:)/gm) ?? [];
  expect([...new Set(found)].sort()).toEqual(Object.keys(BAD).sort());
});

describe('state that outlives a call', () => {
  it.each([
    ['let count = 0;', 'a top-level let'],
    ['export let count: number;', 'a top-level let'],
    ['var count = 0;', 'a top-level var'],
    ['const seen = new Map<string, number>();', 'a top-level collection'],
    ['class A { static count = 0; }', 'a static field'],
  ])('%s', (text, what) => {
    const found = violations({ 'server/core/a.ts': text, 'ledger/ids/a.ts': text });
    expect(found).toEqual([expect.stringContaining(what), expect.stringContaining(what)]);
    expect(violations({ 'cmd/a.ts': text, 'ledger/a.test.ts': text })).toEqual([]);
  });

  it.each([
    'class A { static readonly limit = 3; #timers = 0; }',
    'function f() { let i = 0; const m = new Map(); return [i, m]; }',
    "const CODES = new Map([[1, 'ok']]); const NAMES = new Set(['a']);",
    'declare let given: number;',
  ])('but not: %s', (text) => {
    expect(violations({ 'consensus/a.ts': text })).toEqual([]);
  });
});

describe('imports of other parts', () => {
  it.each([
    ['consensus/a.ts', "import { x } from '../ledger/x.ts';"],
    ['client/a.test.ts', "import {\n  x,\n} from '../server/core/x.ts';"],
    ['server/core/a.ts', "export type { x } from '../node/x.ts';"],
    ['server/core/unit/a.ts', "import '../../node/x.ts';"],
    ['tools/backup/a.ts', "const { x } = await import('../feed/x.ts');"],
    ['tools/init/a.ts', "import { x } from '../../live/x.ts';"],
    ['cmd/cluster/a.ts', "import { x } from '../../live/x.ts';"],
    ['cmd/bank/a.ts', "import { x } from '../../bench/x.ts';"],
  ])('are refused in %s', (path, text) => {
    expect(violations({ [path]: text })).toEqual([expect.stringContaining('may not import')]);
  });

  it('are distinguished from a folder of the same name in its own part', () => {
    expect(violations({ 'server/core/unit/a.ts': "import { x } from '../node/x.ts';" })).toEqual(
      [],
    );
  });
});

it.each([
  'const day = dateIn(zone, Date.now());',
  'const made = new Date().toISOString();',
  "import {\n  chain,\n  id as newId,\n} from '../../client/index.ts';",
])("keeps the caller's clock out of the bank: %s", (text) => {
  expect(violations({ 'bank/loans/a.ts': text })).toEqual([expect.stringContaining('clock')]);
  expect(violations({ 'bank/loans/a.test.ts': text, 'cmd/ledger/a.ts': text })).toEqual([]);
});

describe('folders', () => {
  const lower = { 'ledger/ids/a.ts': "import { x } from '../layout.ts';" };
  const upper = { 'ledger/state/a.ts': "import {\n  x,\n} from '../ids/a.ts';" };
  const back = { 'ledger/ids/b.ts': "import type { y } from '../state/a.ts';" };

  it('may not import each other in a cycle', () => {
    expect(violations({ ...lower, ...upper })).toEqual([]);
    expect(violations({ ...lower, ...upper, ...back })).toEqual([
      'ledger/ids, ledger/state: import each other in a circle',
    ]);
  });
});

describe('the simulator', () => {
  const real = {
    'sim/world/world.ts': "import { Server } from '../../server/core/server/server.ts';",
  };

  it('runs the real server', () => {
    expect(violations(real)).toEqual([]);
    expect(violations({ 'sim/world/world.ts': '' })).toEqual([
      expect.stringContaining('does not run'),
    ]);
  });

  it.each(['raft', 'state-machine', 'Replica', 'ledger-model'])('has no %s of its own', (name) => {
    expect(violations({ ...real, [`sim/${name}.ts`]: '' })).toHaveLength(1);
  });
});

describe('leaks', () => {
  // Put together here, so that this file does not hold them itself.
  const host = ['registry', 'npmjs', 'org'].join('.');
  const folder = ['', 'home', 'somebody', 'evenkeel'].join('/');

  it.each([
    [
      'package-lock.json',
      `{\n${JSON.stringify({ resolved: `https://${host}/x.tgz` })} }`,
      'package-lock.json:2: holds a registry host',
    ],
    ['.npmrc', ['npm', 'artifactory', 'example', 'com'].join('.'), 'a registry host'],
    ['docs/a.md', `run it in ${folder}`, "docs/a.md:1: holds a path of somebody's machine"],
  ])('%s', (path, text, message) => {
    expect(leaks({ [path]: text })).toEqual([expect.stringContaining(message)]);
  });

  it('but not ordinary paths', () => {
    const text = `https://example.org${folder} ./home/x docs/work/plan.md /var/lib/evenkeel /tmp/x`;
    expect(leaks({ 'docs/a.md': text })).toEqual([]);
  });
});

describe('parts', () => {
  it.each([
    ['vitest.config.ts', ''],
    ['ledger/audit/seal.ts', 'ledger'],
    ['server/core/unit.ts', 'server/core'],
    ['server/index.ts', null],
    ['elsewhere/a.ts', null],
  ])('%s belongs to %s', (path, part) => {
    expect(partOf(path)).toBe(part);
  });
});
