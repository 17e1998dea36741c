import type { Command } from 'commander';
import { main, OPTIONS } from '../../ledger/audit/bundle/verify.mjs';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

/**
 * Adds `audit verify`, which runs the standalone verifier and exits with its code. Every audit
 * bundle ships with a copy of that verifier.
 */
export function register(audit: Command): void {
  const verify = audit.command('verify <folder>');
  for (const [flag, { value, isRepeatable, help }] of Object.entries(OPTIONS)) {
    const flags = value === undefined ? flag : `${flag} <${value}>`;
    if (isRepeatable) verify.option(flags, `${help}; repeatable`, addValue);
    else verify.option(flags, help);
  }
  verify.action(async (folder: string, { json }: { json?: true }, command: Command) => {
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
