import type { Command } from 'commander';
import { main } from '../../ledger/audit/bundle/verify.mjs';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_MISUSE, MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

interface Flags {
  readonly policy?: string;
  readonly formerPolicy?: string;
  readonly since: readonly string[];
  readonly explain?: true;
  readonly json?: true;
}

/** Adds `audit verify`. It runs the program that every bundle contains, and exits with its code. */
export function register(audit: Command): void {
  audit
    .command('verify <folder>')
    .description('check a bundle; exit 0: verified, 1: failed, 3: it only agrees with itself')
    .option('--policy <file>', 'whose signatures count, from elsewhere than the bundle')
    .option(
      '--since <checkpoint>',
      'an older checkpoint that the books must go on from; may be given again',
      addValue,
      [],
    )
    .option(
      '--former-policy <file>',
      'after a restore: take checkpoints of the former cluster by these keys',
    )
    .option('--explain', 'tell more of what failed')
    .option('--json', 'JSON on stdout')
    .action(async (folder: string, { policy, formerPolicy, since, explain, json }: Flags) => {
      const args = [
        folder,
        ...(policy === undefined ? [] : ['--policy', policy]),
        ...(formerPolicy === undefined ? [] : ['--former-policy', formerPolicy]),
        ...since.flatMap((file) => ['--since', file]),
        ...(explain === true ? ['--explain'] : []),
        ...(json === true ? ['--json'] : []),
      ];
      process.exitCode = json
        ? await verifyAsJson(main, args)
        : await main(args, (line: string) => console.log(colouredVerdicts(line)));
    });
}

/** Prints the verifier's report with `ok` added, and gives its exit code. */
export async function verifyAsJson(verify: typeof main, args: string[]): Promise<number> {
  const lines: string[] = [];
  const code = await verify(args, (line: string) => lines.push(line));
  // The verifier stands alone, and tells of wrong usage in words only.
  if (code === EXIT_MISUSE) {
    throw new MisuseError(
      "the bundle, the policy or a checkpoint can't be used: the line before says why",
    );
  }
  console.log(JSON.stringify({ ...JSON.parse(lines.join('\n')), ok: code === 0 }, null, 2));
  return code;
}
