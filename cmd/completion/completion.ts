import { Argument, type Command } from 'commander';
import { SCRIPTS } from './scripts.ts';
import { nodesOf } from './words.ts';

const HOW = `
Add to the file that your shell reads when it starts:
  bash  eval "$(evenkeel completion bash)"
  zsh   eval "$(evenkeel completion zsh)"       (after compinit)
  fish  evenkeel completion fish | source`;

/**
 * Adds `completion`, which prints a shell completion script. The script embeds every command and
 * option, so that pressing Tab never has to start this program.
 */
export function register(program: Command): void {
  program
    .command('completion')
    .addArgument(
      new Argument('<shell>', 'the shell to write the script for').choices(Object.keys(SCRIPTS)),
    )
    .addHelpText('after', HOW)
    .action((shell: keyof typeof SCRIPTS) => console.log(SCRIPTS[shell](nodesOf(program))));
}
