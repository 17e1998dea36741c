import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseId } from '../../../tools/terminal/parse.ts';

/**
 * Auditors check our reports with these programs from Debian's packages hledger and libxml2-utils,
 * which .ci/long installs.
 */
const TOOLS = { hledger: 'hledger', xmllint: 'libxml2-utils' } as const;
type Tool = keyof typeof TOOLS;

const SCHEMA = process.env.EVENKEEL_CAMT053_XSD ?? join(import.meta.dirname, 'camt053.xsd');

/**
 * Tells why a test that needs the tool can't run here. Null if it can, as it must where CI runs.
 */
export function lackOf(tool: Tool): string | null {
  const isThere = spawnSync(tool, ['--version']).status === 0;
  if (isThere || process.env.CI !== undefined) return null;
  return `needs ${tool}: apt-get install ${TOOLS[tool]}`;
}

export interface Verdict {
  readonly accepted: boolean;
  readonly message: string;
}

/**
 * Checks a journal: dates in order, all transactions balanced, all accounts declared, all
 * assertions true.
 */
export function checkJournal(path: string): Verdict {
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

export function checkStatements(path: string): Verdict {
  return verdictOf('xmllint', ['--noout', '--schema', SCHEMA, path]);
}

function verdictOf(tool: Tool, args: readonly string[]): Verdict {
  const { status, stderr } = runTool(tool, args);
  return { accepted: status === 0, message: stderr };
}

function runTool(tool: Tool, args: readonly string[]) {
  // Names of ledgers may be in any script, which hledger reads only so.
  const env = { ...process.env, LC_ALL: 'C.UTF-8' };
  const run = spawnSync(tool, args, { encoding: 'utf8', env, maxBuffer: 1 << 28 });
  if (run.error !== undefined) throw run.error;
  return run;
}
