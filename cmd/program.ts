import { Command, Help, type Option } from 'commander';
import { VERSION } from '../server/node/process/version.ts';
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
import { ERROR_PREFIX, exitWith } from './terminal/exit-with.ts';

/** Runs the `evenkeel` command. Each subcommand has a file of its own. */
export async function main(): Promise<void> {
  // Errors in the command line come before its options are known.
  const json = process.argv.includes('--json') || process.argv.includes('--jsonl');
  try {
    await createProgram(json).parseAsync();
  } catch (error) {
    exitWith(error, json);
  }
}

/** With `json` commander prints no errors, so that they can be written as JSON. */
export function createProgram(json: boolean): Command {
  const program = new Command('evenkeel')
    .description('A distributed core-banking ledger that stays level when a data centre goes down.')
    .version(VERSION)
    .showHelpAfterError(!json && '(--help shows what there is)')
    // Options after a subcommand belong to it, such as in `bench machine --accounts 5`.
    .enablePositionalOptions()
    .configureOutput({
      outputError: (text, write) => {
        if (!json) write(text.replace(/^error: /, ERROR_PREFIX));
      },
    })
    .configureHelp({ optionDescription })
    .exitOverride();

  for (const register of [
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
  ]) {
    register(program);
  }
  return program;
}

function optionDescription(this: Help, option: Option): string {
  const text = Help.prototype.optionDescription.call(this, option);
  return option.mandatory ? `(required) ${text}` : text;
}
