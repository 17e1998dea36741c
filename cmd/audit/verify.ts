import type { Command } from 'commander';
import { main } from '../../ledger/audit/bundle/verify.mjs';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

interface Flags {
  readonly policy?: string;
  readonly formerPolicy?: string;
  readonly dropped?: string;
  readonly since: readonly string[];
  readonly explain?: true;
  readonly json?: true;
}

/** Adds `audit verify`. It runs the program that every bundle contains, and exits with its code. */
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
      '--former-policy <file>',
      'after a restore or promotion: the keys to trust for checkpoints of the former cluster',
    )
    .option(
      '--dropped <folder>',
      "after a promotion: the bundle of 'salvage --bundle', to show what was lost",
    )
    .option('--explain', 'show details of what failed')
    .option('--json', 'print JSON')
    .action(
      async (folder: string, { policy, formerPolicy, dropped, since, explain, json }: Flags) => {
        const args = [
          folder,
          ...(policy === undefined ? [] : ['--policy', policy]),
          ...(formerPolicy === undefined ? [] : ['--former-policy', formerPolicy]),
          ...(dropped === undefined ? [] : ['--dropped', dropped]),
          ...since.flatMap((file) => ['--since', file]),
          ...(explain === true ? ['--explain'] : []),
          ...(json === true ? ['--json'] : []),
        ];
        process.exitCode = json
          ? await verifyAsJson(main, args)
          : await main(args, (line: string) => console.log(colouredVerdicts(line)), refuse);
      },
    );
}

/** Prints the verifier's report with `ok` added, and gives its exit code. */
export async function verifyAsJson(verify: typeof main, args: string[]): Promise<number> {
  const lines: string[] = [];
  const code = await verify(args, (line: string) => lines.push(line), refuse);
  // The verifier stands alone, and tells of wrong usage in words only.
  console.log(JSON.stringify({ ...JSON.parse(lines.join('\n')), ok: code === 0 }, null, 2));
  return code;
}

function refuse(why: string): never {
  throw new MisuseError(why);
}
