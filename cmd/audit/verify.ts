import type { Command } from 'commander';
import { main } from '../../ledger/audit/bundle/verify.mjs';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

/**
 * Adds `audit verify`, which runs the standalone verifier and exits with its code. Every audit
 * bundle ships with a copy of that verifier.
 */
export function register(audit: Command): void {
  audit
    .command('verify <folder>')
    .option(
      '--policy <file>',
      "the keys to trust, as 'audit policy' printed them; must be outside the bundle",
    )
    .option(
      '--since <checkpoint>',
      'an older checkpoint that the books must extend; repeatable',
      addValue,
      [],
    )
    .option(
      '--other-since <checkpoint>',
      "another auditor's checkpoint that the books must extend; unlike --since, it does not count as a point up to which you have audited; repeatable",
      addValue,
    )
    .option('--strict', 'fail instead of warning if the checkpoint does not cover all the data')
    .option(
      '--expect <scope>',
      "the scope that the bundle must have, such as 'all' or 'ledger:978'; the bundle must also leave no gap after --since",
    )
    .option(
      '--trust-opening',
      'with --expect: accept a gap before the bundle, as when older records are archived, and take the opening balances on trust',
    )
    .option('--asked <time>', 'when you requested the bundle; a bundle from before that time fails')
    .option('--from <day>', 'the first business day, or the time, that the records must cover')
    .option('--to <day>', 'the last business day, or the time, at which balances are wanted')
    .option('--csv <folder>', 'write working papers (--from to --to) into this new folder')
    .option('--labels <file>', "with --csv: the names of accounts, as 'audit labels' printed them")
    .option(
      '--control-records',
      "with --csv: also list control records, the transfers of amount 0 that store the bank's data",
    )
    .option(
      '--witnesses <file>',
      'your own list of witnesses, with the quorum that must have cosigned',
    )
    .option(
      '--witnessed <file>',
      "the cosignatures that 'audit witness --bundle' wrote for this bundle; repeatable",
      addValue,
    )
    .option(
      '--former-policy <file>',
      'after a restore or promotion: the keys to trust for checkpoints of the former cluster',
    )
    .option(
      '--dropped <folder>',
      "after a promotion: the bundle of 'salvage --bundle', to show what was lost",
    )
    .option(
      '--accept-lost <cluster>',
      'after a restore or promotion: accept that witnesses saw records of this former cluster that the new cluster does not have; repeatable',
      addValue,
    )
    .option(
      '--retired <cluster>',
      "accept that this former cluster's logs are not closed, because the witnesses' operators have removed them; repeatable",
      addValue,
    )
    .option('--explain', 'show details of what failed')
    .option('--json', 'print JSON')
    .action(async (folder: string, { json }: { json?: true }, command: Command) => {
      const args = [folder, ...argumentsOf(command)];
      process.exitCode = json
        ? await verifyAsJson(main, args)
        : await main(args, (line: string) => console.log(colouredVerdicts(line)), refuse);
    });
}

/**
 * Turns the parsed options back into arguments for the standalone verifier, which takes the same.
 */
function argumentsOf(command: Command): string[] {
  return command.options.flatMap((option) => {
    const values: (string | true)[] = [command.getOptionValue(option.attributeName()) ?? []].flat();
    return values.flatMap((value) => (value === true ? [option.long!] : [option.long!, value]));
  });
}

/** Runs the verifier, prints its JSON report with a field `ok` added, and returns its exit code. */
export async function verifyAsJson(verify: typeof main, args: string[]): Promise<number> {
  const lines: string[] = [];
  const code = await verify(args, (line: string) => lines.push(line), refuse);
  // Wrong usage has no JSON report: the verifier passes it as text to `refuse`, which throws.
  console.log(JSON.stringify({ ...JSON.parse(lines.join('\n')), ok: code === 0 }, null, 2));
  return code;
}

function refuse(why: string): never {
  throw new MisuseError(why);
}
