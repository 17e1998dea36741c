import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { SealedAccountWord } from '../../ledger/audit-layout.ts';
import { BundleFixture } from '../../tools/audit-reports/testing/bundle-fixture.ts';
import { randomBooks } from '../../tools/audit-reports/testing/random-books.ts';
import { readStatements } from '../../tools/audit-reports/testing/read-statements.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import {
  checkJournal,
  checkStatements,
  journalBalances,
  parseStatements,
  whyMissing,
  whyNoCamtTools,
} from './support/auditor-tools.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const defer = forFile();
const folder = tempFolder(defer);
const bundle = join(folder, 'bundle');
const [books] = await fc.sample(randomBooks(10n ** 15n), { numRuns: 1, seed: 7 });
const balances = BundleFixture.balancesOf(books!.to);

beforeAll(() => books!.books.write(bundle, books!.from, books!.to));

async function report(name: string, from = bundle, ...flags: string[]): Promise<string> {
  const file = join(folder, name);
  const { code, stderr } = await run(defer, ['audit', name, from, '-o', file, ...flags]);
  expect({ code, stderr }).toMatchObject({ code: 0 });
  return file;
}

/** Returns a copy of the bundle in which one account's final balance is off by a minor unit. */
function tamperedBundle(): string {
  const tampered = join(folder, 'tampered');
  cpSync(bundle, tampered, { recursive: true });
  const path = join(tampered, 'unit-1', 'states-to.bin');
  const states = readFileSync(path);
  const debitsPosted = (SealedAccountWord.balances + 4) * 4;
  states.writeUInt32LE(states.readUInt32LE(debitsPosted) ^ 1, debitsPosted);
  writeFileSync(path, states);
  return tampered;
}

const noHledger = whyMissing('hledger');
describe.skipIf(noHledger !== null)(`hledger ${noHledger ?? ''}`, { timeout: 60_000 }, () => {
  it.each([[[]], [['--running']]])('finds every balance as it is, %j', async (flags) => {
    const journal = await report('hledger', bundle, ...flags);
    expect(checkJournal(journal)).toEqual({ accepted: true, message: '' });
    const found = journalBalances(journal);
    for (const [id, minor] of balances) expect(found.get(id) ?? 0n).toBe(minor);
  });

  it('refuses a journal that lacks a minor unit', async () => {
    const { accepted, message } = checkJournal(await report('hledger', tamperedBundle()));
    expect(accepted).toBe(false);
    expect(message).toMatch(/balance assertion[\s\S]*difference: [+-]?0.01/);
  });
});

const noTools = whyNoCamtTools();
describe.skipIf(noTools !== null)(`ISO's schema ${noTools ?? ''}`, { timeout: 60_000 }, () => {
  it('accepts statements, and they have every balance as it is', async () => {
    const file = await report('camt053');
    expect(checkStatements(file)).toMatchObject({ accepted: true });
    const statements = readStatements(readFileSync(file, 'utf8'));
    for (const { account, opening, change, closing } of statements) {
      expect(opening + change).toBe(closing);
      expect(formatId(BigInt(account))).toBe(account);
      expect(closing).toBe(-balances.get(BigInt(account))!);
    }
    expect(statements.length).toBe(balances.size - (balances.has(0n) ? 1 : 0));
    const parsed = parseStatements(file);
    expect(parsed.statements).toHaveLength(statements.length);
    expect(parsed.entries).toHaveLength(statements.reduce((sum, one) => sum + one.entries, 0));
  });

  it.each([
    ['six decimals', /(<Amt Ccy="EUR">\d+\.\d\d)/, '$10001'],
    ['no balances', /<Bal>.*<\/Bal>/g, ''],
    ['a name of an account that is too long', /<Id>(\d+)<\/Id>/, `<Id>$1${'0'.repeat(34)}</Id>`],
  ])('refuses statements with %s', async (_, from, to) => {
    const file = await report('camt053');
    const text = readFileSync(file, 'utf8');
    writeFileSync(file, text.replace(from, to));
    expect(text).toMatch(from);
    expect(checkStatements(file).accepted).toBe(false);
  });
});

it('makes no statement of balances that the entries do not lead to', async () => {
  const { code, stdout, stderr } = await run(defer, ['audit', 'camt053', tamperedBundle()]);
  expect({ code, stderr }).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('do not lead'),
  });
  expect(stdout).not.toContain('</Document>');
});

it('says that a bundle has no notes', async () => {
  const { stderr } = await run(defer, ['audit', 'camt053', bundle]);
  expect(stderr).toContain('warning: the bundle has no notes');
});

it('reports what is wrong with a folder, and exits with 2', async () => {
  for (const name of ['hledger', 'csv', 'camt053']) {
    const { code, stdout, stderr } = await run(defer, ['audit', name, folder]);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toContain('this is not a bundle');
  }
});
