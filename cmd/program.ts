import type { Command } from 'commander';
import { programOf, type Register, runCommandLine } from './command-line.ts';

/** Each subcommand has a file of its own. Loading all of them takes a second. */
const COMMANDS = new Map<string, () => Promise<{ readonly register: Register }>>([
  ['demo', () => import('./demo/demo.ts')],
  ['up', () => import('./servers/up.ts')],
  ['init', () => import('./init/init.ts')],
  ['doctor', () => import('./servers/doctor.ts')],
  ['server', () => import('./servers/server.ts')],
  ['cert', () => import('./cert/cert.ts')],
  ['access', () => import('./access/access.ts')],
  ['status', () => import('./cluster/status.ts')],
  ['member', () => import('./cluster/member.ts')],
  ['zone', () => import('./cluster/zone.ts')],
  ['unit', () => import('./cluster/unit.ts')],
  ['survive', () => import('./cluster/survive.ts')],
  ['ledger', () => import('./ledger/ledger.ts')],
  ['account', () => import('./ledger/account.ts')],
  ['transfer', () => import('./ledger/transfer.ts')],
  ['statement', () => import('./ledger/statement.ts')],
  ['balance', () => import('./ledger/balance.ts')],
  ['trial-balance', () => import('./ledger/trial-balance.ts')],
  ['query', () => import('./ledger/query.ts')],
  ['watch', () => import('./ledger/watch.ts')],
  ['feed', () => import('./feed/feed.ts')],
  ['bank', () => import('./bank/bank.ts')],
  ['day', () => import('./bank/day.ts')],
  ['loan', () => import('./bank/loan.ts')],
  ['replay', () => import('./replay/replay.ts')],
  ['compare', () => import('./compare/compare.ts')],
  ['generate-bank', () => import('./replay/generate-bank.ts')],
  ['verify-books', () => import('./servers/verify-books.ts')],
  ['backup', () => import('./backup/backup.ts')],
  ['restore', () => import('./backup/restore.ts')],
  ['audit', () => import('./audit/audit.ts')],
  ['bench', () => import('./bench/bench.ts')],
  ['drill', () => import('./drill/drill.ts')],
  ['completion', () => import('./completion/completion.ts')],
]);

/** Runs the `evenkeel` command. */
export async function main(): Promise<void> {
  await runCommandLine(await commandsFor(process.argv[2]));
}

export async function createProgram(json: boolean): Promise<Command> {
  return programOf(await commandsFor(), json);
}

/** Loads the command of that name. Help, completion and a mistyped name need all of them. */
export async function commandsFor(name = ''): Promise<Register[]> {
  const only = name === 'completion' ? undefined : COMMANDS.get(name);
  const loads = only === undefined ? [...COMMANDS.values()] : [only];
  return (await Promise.all(loads.map((load) => load()))).map(({ register }) => register);
}
