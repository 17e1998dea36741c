import type { Command } from 'commander';
import { ClientError, type EvenkeelClient } from '../../client/index.ts';
import { SERVER_ID_MAX } from '../../consensus/types.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from './connect.ts';

/** A server that gets a unit may have to copy its whole books. */
export const COPY_TIMEOUT_SECONDS = '3600';

/**
 * The flags of a command that changes the cluster. The answer comes at once, and the effects take
 * their time.
 */
export interface ChangeFlags extends ConnectionFlags {
  readonly timeout: string;
  readonly background?: true;
}

export function withChange(
  command: Command,
  until: string,
  timeoutSeconds: string,
  waitSeconds?: number,
): Command {
  return (
    withConnection(command, waitSeconds)
      .option('--background', `do not wait until ${until}`)
      .option('--timeout <seconds>', 'how long to wait for the change to finish', timeoutSeconds)
      // A wrong value must be refused before anything is changed.
      .hook('preAction', () => void timeoutMs(command.opts<ChangeFlags>()))
  );
}

export function timeoutMs(flags: ChangeFlags): number {
  return parseWhole('--timeout', flags.timeout, 1_000_000, 1) * 1_000;
}

export function parseServerId(what: string, text: string): number {
  return parseWhole(what, text, SERVER_ID_MAX, 1);
}

/** Runs a command that changes the layout. The first release knows none of its calls. */
export function changingLayout(
  flags: ConnectionFlags,
  change: (client: EvenkeelClient) => Promise<void>,
): Promise<void> {
  return withClient(flags, change).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'unimplemented') throw error;
    throw new FailedError(
      "release_too_old: the server that was asked doesn't know this command; upgrade all servers first",
      { cause: error },
    );
  });
}

export function report(flags: ConnectionFlags, json: object, text: string): void {
  console.log(flags.json ? toJson(json) : text);
}
