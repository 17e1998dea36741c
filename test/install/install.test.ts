// Installs Evenkeel as README.md and docs/operate/deploy.md say, and uses it. EVENKEEL_SEED draws one Node
// and one source. With EVENKEEL_EXHAUSTIVE=1 all are tried, and no command is shortened.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { madeUpLogs } from '../../server/audit/testing/made-up-logs.ts';
import { filesOf, SCOPES, smallBank } from '../../server/audit/testing/small-bank.ts';
import { forFile, tempFolder } from '../live/support/defer.ts';
import { seededRandom } from '../live/support/seed.ts';
import {
  booksAndAudits,
  booksInCommonJs,
  booksInModule,
  booksInTypeScript,
  README,
} from './programs.ts';
import { release } from './release.ts';
import { User } from './user.ts';

const IS_EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE === '1';
const SHORT_DRILL = '--duration 10s --rate 500';
const TOOLS = [
  { node: '26', npm: '11' },
  { node: '26', npm: '12' },
];
const MATRIX = (['tarball', 'git'] as const).flatMap((source) =>
  TOOLS.map((tools) => ({ ...tools, source })),
);

const { seed } = seededRandom('installs');
const drawn = <T>(all: readonly T[]) => (IS_EXHAUSTIVE ? all : [all[seed % all.length]!]);
const released = release(tempFolder(forFile()));

test.each(drawn(MATRIX))('a project with npm $npm installs from $source', async (tools) => {
  const user = new User();
  await user.gets(tools);
  const flags = tools.source === 'git' ? '--allow-git=root' : '';
  await user.runs(`npm install ${flags} ${released[tools.source]}`);

  const demo = await user.runs(`npx evenkeel demo ${IS_EXHAUSTIVE ? '' : '--rate max'}`);
  const drill = await user.runs(`npx evenkeel drill run zone-loss ${SHORT_DRILL}`);
  expect(drill).toContain('npx evenkeel drill run zone-loss --seed');
  expect(demo + drill).not.toMatch(/npm run|Warning/);
  const namingScripts = await user.runs("grep -rl 'npm run' node_modules/evenkeel/dist");
  expect(namingScripts).toBe('node_modules/evenkeel/dist/package/command.js\n');

  const programmer = new User(user);
  const added = await programmer.runs(`npm install ${released.client}`);
  expect(added).toContain('added 2 packages');
  await programmer.runs('npm install typescript@5');

  await user.hasCluster('npx evenkeel up', async () => {
    await booksAndAudits(user, 'npx evenkeel');
    await booksInModule(user, 'evenkeel');
    await booksInTypeScript(programmer, '@evenkeel/client');
    await booksInCommonJs(programmer);
  });
});

test.each(drawn(TOOLS))('a lean checkout with npm $npm runs, and stays lean', async (tools) => {
  const user = new User();
  await user.gets(tools);
  await user.runs(`git clone ${released.repository} . && npm ci --omit=dev`);
  const programmer = new User(user);
  await programmer.runs(`npm install ${user.folder}`);

  await user.hasCluster('npm run -s evenkeel -- up', async () => {
    await booksAndAudits(user, 'scripts/evenkeel.mjs');
    await booksInModule(programmer, 'evenkeel/client/index.ts');
  });
  const megabytes = Number.parseInt(await user.runs('du -sm --apparent-size node_modules'), 10);
  expect(megabytes).toBeLessThan(80);
});

test("the README's commands work as they are written", async () => {
  const prose = README.replace(/^```.*?^```/gms, '');
  const blocks = prose.match(/(^ {4}.*\n)+/gm)!.map((block) => block.trim().split('\n'));
  const commands = blocks.map((lines) => lines.map((line) => line.replace(/#.*/, '').trim()));
  expect(commands.map((lines) => lines.length)).toEqual([2, 2]);
  const [first, [up, pack]] = commands as [string[], [string, string]];
  const user = new User();
  await user.gets({ node: '20', npm: '10' });
  await user.runs(`git clone ${released.repository} .`);
  const programmer = new User(user);
  await programmer.runs(`npm install ${released.client}`);

  // The tests have a suite of their own, and so has the whole demo.
  expect(first).toEqual(['npm start', 'npm test']);
  await user.runs(IS_EXHAUSTIVE ? 'npm start' : 'npm start -- --help');
  await user.hasCluster(up, async () => {
    await booksAndAudits(user, 'node scripts/evenkeel.mjs');
    await user.runs(
      `npm run -s evenkeel -- drill run zone-loss ${IS_EXHAUSTIVE ? '' : SHORT_DRILL}`,
    );
    await booksInCommonJs(programmer);
  });

  await user.runs(pack);
  await user.runs(`ls ${/evenkeel-client-\S+\.tgz/.exec(README)![0]}`);
  await user.runs('npm install -g ./evenkeel-[0-9]*.tgz');
  await expect(user.runs('evenkeel up')).rejects.toThrow(
    'ended with 1:\nevenkeel: needs Node 26 or later, and this is Node 20.',
  );
  await user.gets({ node: '26' });
  const drill = await user.runs(`cd && evenkeel drill run zone-loss ${SHORT_DRILL}`);
  expect(drill).toMatch(/(?<!npx) evenkeel drill run zone-loss --seed/);
});

test('an auditor verifies each kind of bundle on Node 18.4, the oldest that will do', async () => {
  const user = new User();
  await user.gets({ node: '18.4' });
  const logs = madeUpLogs(smallBank(), 2);
  const kept = filesOf(madeUpLogs(smallBank(), 1), {});
  for (const path of ['policy', 'verify.mjs']) user.writes(path, kept.get(path)!.toString());
  const checkpoint = kept.get('epochs/checkpoint')!.toString();
  user.writes('kept', checkpoint);
  for (const scope of SCOPES) {
    for (const [path, bytes] of filesOf(logs, { scope, since: [checkpoint] })) {
      const file = join(user.folder, scope.kind, path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, bytes);
    }
    const verify = `node verify.mjs ${scope.kind} --policy policy --since kept`;
    expect(await user.runs(verify)).toMatch(/^VERIFIED$/m);
  }
});

test.each(drawn(TOOLS))('npm $npm installs globally from git', async (tools) => {
  const user = new User();
  await user.gets(tools);
  const install = `npm install -g --allow-git=root ${released.git}`;
  if (tools.npm === '12') await user.runs(install);
  else {
    await expect(user.runs(install)).rejects.toThrow("run 'npm pack URL'");
    await user.runs(`npm install -g "$(npm pack --silent ${released.git})"`);
  }
  await user.runs(`evenkeel drill run zone-loss ${SHORT_DRILL}`);
});
