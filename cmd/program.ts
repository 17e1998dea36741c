import type { Command } from 'commander';
import { programOf, type RegisterCommand, runCommandLine } from './command-line.ts';
import { COMMAND_GROUPS } from './commands.ts';

/** Runs the `evenkeel` command. */
export async function main(): Promise<void> {
  await runCommandLine([useResolver, ...(await commandsFor(process.argv.slice(2)))]);
}

/** Installs the caching DNS resolver before any command runs. Help texts don't need to load it. */
function useResolver(program: Command): void {
  program.hook('preAction', async () => {
    const { installResolver } = await import('../server/system/net/install-resolver.ts');
    installResolver();
  });
}

/** Returns the commander program with every command loaded. */
export async function createProgram(): Promise<Command> {
  return programOf(await commandsFor(['completion']));
}

/**
 * Returns a registration function for each top-level command. Only the first command named in
 * `args`, as in `status` or `help status`, is loaded; the rest are stubs for help and suggestions.
 * `completion` loads all commands, because it needs their options.
 */
export function commandsFor(args: readonly string[]): Promise<RegisterCommand[]> {
  const all = Object.entries(COMMAND_GROUPS).flatMap(([heading, group]) =>
    Object.entries(group).map(([name, load]) => ({ heading, name, load })),
  );
  const named = args.find((arg) => all.some(({ name }) => name === arg));
  return Promise.all(
    all.map(async ({ heading, name, load }): Promise<RegisterCommand> => {
      const loaded = named === name || named === 'completion' ? await load(args) : null;
      return (program) => {
        if (loaded === null) program.command(name);
        else loaded.register(program);
        program.commands.at(-1)!.helpGroup(heading);
      };
    }),
  );
}
