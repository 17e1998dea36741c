import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checkoutFiles, readSources } from '../sources.ts';
import { clientPage, examplesOf } from './client-page.ts';

const ROOT = join(import.meta.dirname, '../..');
const PATHS = checkoutFiles(ROOT, 'all').filter((path) =>
  /^(client\/[^/]+|proto\/statement)\.ts$/.test(path),
);
const PAGE = clientPage(readSources(ROOT, PATHS));

it('docs/reference/client.md says what the source of the client says', async () => {
  await expect(PAGE).toMatchFileSnapshot(join(ROOT, 'docs/reference/client.md'));
});

it('links only to its own headings, because it is also the README of a package', () => {
  const anchors = [...PAGE.matchAll(/^#+ (.*)$/gm)].map(
    ([, title]) => `#${title!.toLowerCase().replaceAll(' ', '-')}`,
  );
  const targets = [...PAGE.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target]) => target!);
  expect(targets.length).toBeGreaterThan(20);
  expect(targets.filter((target) => !anchors.includes(target))).toEqual([]);
});

it('has examples that compile', () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-examples-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  const given = 'client: EvenkeelClient, alice: bigint, fee: NewTransfer, payment: NewTransfer';
  const examples = examplesOf(PAGE);
  const text = [
    `import { ${NAMES.join(', ')} } from '${join(ROOT, 'client/index.ts')}';`,
    ...examples.map(
      (example, i) => `export async function example${i}(${given}) {\n{${example}}\n}`,
    ),
  ].join('\n');
  writeFileSync(join(folder, 'examples.mts'), text);
  const config = { extends: join(ROOT, 'tsconfig.json'), include: ['examples.mts'], exclude: [] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  const { stdout } = spawnSync(process.execPath, [tsc, '-p', folder], { encoding: 'utf8' });
  expect(stdout).toBe('');
  expect(examples.length).toBeGreaterThan(4);
});

const NAMES = [
  'accountId',
  'block',
  'blockAccount',
  'liftOf',
  'chain',
  'ClientError',
  'EvenkeelClient',
  'formatAmount',
  'id',
  'isChainDone',
  'jsonReplacer',
  'type NewTransfer',
  'parseAmount',
];
