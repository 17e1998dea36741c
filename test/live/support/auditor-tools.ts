import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { parseId } from '../../../tools/terminal/parse.ts';

/**
 * Auditors check our reports with these programs from Debian's packages hledger and libxml2-utils,
 * which .ci/long installs.
 */
const TOOLS = { hledger: 'hledger', xmllint: 'libxml2-utils' } as const;
type Tool = keyof typeof TOOLS;

/** camt-fetch.sh installs ISO's schema and three parsers here. */
const CAMT_TOOLS = join(
  process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'),
  'evenkeel-ci/camt',
);
const SCHEMA = process.env.EVENKEEL_CAMT053_XSD ?? join(CAMT_TOOLS, 'camt.053.001.08.xsd');
const PARSE = `import json, sys
from pycamt.parser import Camt053Parser
parser = Camt053Parser.from_file(sys.argv[1])
print(json.dumps({'statements': parser.get_statement_info(), 'entries': parser.get_transactions()}))`;
/**
 * These two print the servicer and each entry's amount in cents. The first reads only one
 * statement.
 */
const IMPORTERS = {
  'ofxstatement-iso20022': [
    join(CAMT_TOOLS, 'bin/python'),
    '-c',
    `import sys
from ofxstatement.plugins.iso20022 import Iso20022Parser
found = Iso20022Parser(sys.argv[1], iban='given by the user').parse()
print(found.bank_id, *(int(line.amount * 100) for line in found.lines))`,
  ],
  'iso20022.js': [
    process.execPath,
    '--input-type=module',
    '-e',
    `import { readFileSync } from 'node:fs';
import { CashManagementEndOfDayReport } from ${JSON.stringify(join(CAMT_TOOLS, 'node_modules/iso20022.js/dist/index.mjs'))};
const xml = readFileSync(process.argv[1], 'utf8');
const [{ agent, entries }] = CashManagementEndOfDayReport.fromXML(xml).statements;
const amounts = entries.map((one) => (one.creditDebitIndicator === 'debit' ? -one.amount : one.amount));
console.log([agent.routingNumber, ...amounts].join(' '));`,
  ],
} as const;

/** Returns why a test that needs the tool can't run here, or null if it can, as it must in CI. */
export function whyMissing(tool: Tool): string | null {
  const isThere = spawnSync(tool, ['--version']).status === 0;
  if (isThere || process.env.CI !== undefined) return null;
  return `needs ${tool}: apt-get install ${TOOLS[tool]}`;
}

export function whyNoCamtTools(): string | null {
  if (existsSync(join(CAMT_TOOLS, 'installed-2')) || process.env.CI !== undefined)
    return whyMissing('xmllint');
  return 'needs the schema and parsers: test/live/support/camt-fetch.sh';
}

export interface ToolResult {
  readonly accepted: boolean;
  readonly message: string;
}

/**
 * Checks a journal: dates in order, all transactions balanced, all accounts declared, all
 * assertions true.
 */
export function checkJournal(path: string): ToolResult {
  return verdictOf('hledger', ['-f', path, 'check', '--strict', 'ordereddates']);
}

/**
 * Gives the balance that hledger works out for each account: debits less credits, in minor units.
 * Clearing accounts are under 0.
 */
export function journalBalances(path: string): Map<bigint, bigint> {
  const args = ['-f', path, 'balance', '--flat', '--empty', '--no-total', '-O', 'csv'];
  const { stdout } = runTool('hledger', args);
  const lines = stdout.trim().split('\n').slice(1);
  const balances = new Map<bigint, bigint>();
  for (const line of lines) {
    const [, name = '', amount = ''] = /^"(.+)","(-?[\d.]+)/.exec(line) ?? [];
    const id = name.endsWith(':clearing') ? 0n : parseId('id', name.split(':')[2]!);
    balances.set(id, (balances.get(id) ?? 0n) + BigInt(amount.replace('.', '')));
  }
  return balances;
}

export function journalTags(path: string): string[] {
  return runTool('hledger', ['-f', path, 'tags']).stdout.trim().split('\n');
}

/** Gives what pycamt reads from a camt.053 file. */
export function parseStatements(
  path: string,
): Record<'statements' | 'entries', Record<string, string | null>[]> {
  const { status, stdout, stderr } = runTool(join(CAMT_TOOLS, 'bin/python'), ['-c', PARSE, path]);
  if (status !== 0) throw new Error(`pycamt refuses ${path}: ${stderr}`);
  return JSON.parse(stdout) as ReturnType<typeof parseStatements>;
}

/** Gives what each importer reads from a camt.053 file, or its error. */
export function importStatement(path: string): string[] {
  return Object.values(IMPORTERS).map(([program, ...args]) => {
    const { status, stdout, stderr } = runTool(program, [...args, path]);
    return status === 0 ? stdout.trim() : stderr;
  });
}

export function checkStatements(path: string): ToolResult {
  return verdictOf('xmllint', ['--noout', '--schema', SCHEMA, path]);
}

function verdictOf(tool: Tool, args: readonly string[]): ToolResult {
  const { status, stderr } = runTool(tool, args);
  return { accepted: status === 0, message: stderr };
}

function runTool(tool: string, args: readonly string[]) {
  // Names of ledgers may be in any script, which hledger reads only so.
  const env = { ...process.env, LC_ALL: 'C.UTF-8' };
  const run = spawnSync(tool, args, { encoding: 'utf8', env, maxBuffer: 1 << 28 });
  if (run.error !== undefined) throw run.error;
  return run;
}
