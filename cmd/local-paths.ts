import type { Command } from 'commander';
import { whyNotLocal } from '../tools/backup/store/local-path.ts';
import { MisuseError } from '../tools/terminal/exit.ts';

/** These options name a folder, or a file that is written. */
const PATH_OPTION = /<(dir|folder)>|--(output|report|record) <file>/;
/** These name folders of other machines, whose mounts are not those of this one. */
const ELSEWHERE = ['--config-dir', '--data-dir'];

/** Refuses an address where a command takes a folder, for it would make a folder of that name. */
export function checkLocalPaths(command: Command): void {
  const check = (what: string, value: unknown) => {
    const why = typeof value === 'string' ? whyNotLocal(value) : null;
    if (why !== null) throw new MisuseError(`${what}: ${why}`);
  };
  for (const [i, argument] of command.registeredArguments.entries()) {
    if (argument.name() === 'folder') check('<folder>', command.processedArgs[i]);
  }
  for (const option of command.options) {
    if (PATH_OPTION.test(option.flags) && !ELSEWHERE.includes(option.long!))
      check(option.long!, command.getOptionValue(option.attributeName()));
  }
}
