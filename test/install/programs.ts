// The README's program, in the kinds of projects that use the client.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { ROOT } from './release.ts';
import type { User } from './user.ts';

export const README = readFileSync(join(ROOT, 'README.md'), 'utf8');

const [, NAMES, BODY] = /```ts\nimport (.*?) from '@evenkeel\/client';(.*?)```/s.exec(README)!;
const MAIN = `async function main() {${BODY}}\nvoid main();\n`;
const PRINTED = 'created 1250n\n';

/** This compiles only while the client's types are found and are more than `any`. */
const MISTAKE = '// @ts-expect-error\nexport const mistake: number = id();\n';

/** The project needs TypeScript 5, which is the last to know `node10` without a warning. */
export async function booksInTypeScript(user: User, from: string): Promise<void> {
  for (const ending of ['ts', 'mts', 'cts']) {
    user.writes(`book.${ending}`, `import ${NAMES} from '${from}';\n${MAIN}${MISTAKE}`);
  }
  const tsc = 'npx tsc --strict --exactOptionalPropertyTypes --target es2020 --skipDefaultLibCheck';
  await user.runs(`${tsc} --module preserve --moduleResolution bundler --noEmit book.ts`);
  await user.runs(`${tsc} --module commonjs --moduleResolution node10 book.ts`);
  await user.runs(`${tsc} --module nodenext book.mts book.cts`);
  for (const ending of ['js', 'mjs', 'cjs']) {
    expect(await user.runs(`node book.${ending}`)).toBe(PRINTED);
  }
}

export async function booksInModule(user: User, from: string): Promise<void> {
  user.writes('plain.mjs', `import ${NAMES} from '${from}';\n${MAIN}`);
  expect(await user.runs('node plain.mjs')).toBe(PRINTED);
}

export async function booksInCommonJs(user: User): Promise<void> {
  user.writes('plain.cjs', `const ${NAMES} = require('@evenkeel/client');\n${MAIN}`);
  // Without the flag, Node would take the ES modules.
  expect(await user.runs('node --no-experimental-require-module plain.cjs')).toBe(PRINTED);
}

const LENDING = /```ts\n(import [^`]*'evenkeel\/bank'[^`]*)```/.exec(
  readFileSync(join(ROOT, 'docs/develop/bank.md'), 'utf8'),
)![1]!;
const BANK_MISTAKE = '// @ts-expect-error\nexport const mistake: string = institution.firstDay;\n';
/**
 * The bank must know the errors of both packages' clients, or it could not read around a horizon.
 */
const KNOWS_ERRORS = `
import * as own from 'evenkeel';
import * as other from '@evenkeel/client';
const closed = await standingOf(loan).catch((error: unknown) => error);
console.log(closed instanceof own.ClientError, closed instanceof own.ArchivedError);
console.log(new other.ArchivedError('x', 1n) instanceof own.ArchivedError);
`;

/**
 * Checks the types of the manual's program for `evenkeel/bank` by the checkout's compiler, and runs
 * it.
 */
export async function lendsInTypeScript(user: User): Promise<void> {
  user.writes('lend.mts', `${LENDING}${BANK_MISTAKE}${KNOWS_ERRORS}`);
  const tsc = join(ROOT, 'node_modules/.bin/tsc');
  await user.runs(`${tsc} --strict --target es2022 --module nodenext lend.mts`);
  expect(await user.runs('node lend.mjs')).toBe('100000n\ntrue false\ntrue\n');
}

/** Books a transfer and verifies an audit bundle, in a cluster that runs. */
export async function booksAndAudits(user: User, evenkeel: string): Promise<void> {
  for (const id of [1, 2])
    await user.runs(`${evenkeel} account create ${id} --ledger EUR --code 1`);
  await user.runs(`${evenkeel} transfer 1 2 12.50 --ledger EUR`);
  expect(await user.runs(`${evenkeel} statement 2`)).toContain('12.50');
  await user.runs(`${evenkeel} audit export books`);
  for (const verify of [`${evenkeel} audit verify`, 'node books/verify.mjs']) {
    expect(await user.runs(`${verify} books --policy evenkeel-data/policy.txt`)).toContain(
      'VERIFIED',
    );
  }
}
