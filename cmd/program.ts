import type { Command } from 'commander';
import { register as access } from './access/access.ts';
import { register as audit } from './audit/audit.ts';
import { register as backup } from './backup/backup.ts';
import { register as restore } from './backup/restore.ts';
import { register as bank } from './bank/bank.ts';
import { register as day } from './bank/day.ts';
import { register as loan } from './bank/loan.ts';
import { register as bench } from './bench/bench.ts';
import { register as cert } from './cert/cert.ts';
import { register as member } from './cluster/member.ts';
import { register as status } from './cluster/status.ts';
import { register as survive } from './cluster/survive.ts';
import { register as unit } from './cluster/unit.ts';
import { register as zone } from './cluster/zone.ts';
import { programOf, runCommandLine } from './command-line.ts';
import { register as compare } from './compare/compare.ts';
import { register as completion } from './completion/completion.ts';
import { register as demo } from './demo/demo.ts';
import { register as doctor } from './doctor/doctor.ts';
import { register as drill } from './drill/drill.ts';
import { register as feed } from './feed/feed.ts';
import { register as init } from './init/init.ts';
import { register as account } from './ledger/account.ts';
import { register as balance } from './ledger/balance.ts';
import { register as ledger } from './ledger/ledger.ts';
import { register as query } from './ledger/query.ts';
import { register as statement } from './ledger/statement.ts';
import { register as transfer } from './ledger/transfer.ts';
import { register as trialBalance } from './ledger/trial-balance.ts';
import { register as watch } from './ledger/watch.ts';
import { register as generateBank } from './replay/generate-bank.ts';
import { register as replay } from './replay/replay.ts';
import { register as server } from './servers/server.ts';
import { register as up } from './servers/up.ts';
import { register as verifyBooks } from './servers/verify-books.ts';

/** Each subcommand has a file of its own. */
const COMMANDS = [
  demo,
  up,
  init,
  doctor,
  server,
  cert,
  access,
  status,
  member,
  zone,
  unit,
  survive,
  ledger,
  account,
  transfer,
  statement,
  balance,
  trialBalance,
  query,
  watch,
  feed,
  bank,
  day,
  loan,
  replay,
  compare,
  generateBank,
  verifyBooks,
  backup,
  restore,
  audit,
  bench,
  drill,
  completion,
];

/** Runs the `evenkeel` command. */
export function main(): Promise<void> {
  return runCommandLine(COMMANDS);
}

export function createProgram(json: boolean): Command {
  return programOf(COMMANDS, json);
}
