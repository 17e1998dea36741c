import type { Command } from 'commander';
import { parseWhole } from '../terminal/parse.ts';
import { toJson } from '../terminal/show.ts';
import { type ConnectionFlags, withConnection } from './connect.ts';

/**
 * The flags of a command that changes the cluster. The answer comes at once, and the effects take
 * their time.
 */
export interface ChangeFlags extends ConnectionFlags {
  readonly timeout: string;
  readonly background?: true;
}

export function withChange(command: Command, until: string, timeoutSeconds: string): Command {
  return withConnection(command)
    .option('--background', `do not wait until ${until}`)
    .option('--timeout <seconds>', 'how long to wait for that', timeoutSeconds);
}

export function timeoutMs(flags: ChangeFlags): number {
  return parseWhole('--timeout', flags.timeout, 1_000_000, 1) * 1_000;
}

export function report(flags: ConnectionFlags, json: object, text: string): void {
  console.log(flags.json ? toJson(json) : text);
}
