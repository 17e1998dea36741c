import type { Command } from 'commander';
import { ClientError, type EvenkeelClient } from '../../client/index.ts';
import { SERVER_ID_MAX } from '../../consensus/types.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type ConnectionFlags, withClient, withConnection } from './connect.ts';

/** Default `--timeout` for changes that may send a snapshot of a unit's whole books to a server. */
export const MOVE_TIMEOUT_SECONDS = '3600';

/**
 * Flags of a command that changes the cluster. The change is accepted at once but takes effect
 * gradually, so the command waits up to `timeout` seconds for it, unless `background` is set.
 */
export interface ChangeFlags extends ConnectionFlags {
  readonly timeout: string;
  readonly background?: true;
}

/**
 * Adds the connection options, `--background` and `--timeout`. `until` completes the help text "do
 * not wait until".
 */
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
      // Validate `--timeout` before anything is changed.
      .hook('preAction', () => void timeoutMs(command.opts<ChangeFlags>()))
  );
}

export function timeoutMs(flags: ChangeFlags): number {
  return parseWhole('--timeout', flags.timeout, 1_000_000, 1) * 1_000;
}

export function parseServerId(what: string, text: string): number {
  return parseWhole(what, text, SERVER_ID_MAX, 1);
}

/**
 * Like `withClient`, but reports an `unimplemented` error as `release_too_old`. For commands such
 * as those that change zones or unit placement, whose calls the first release does not have.
 */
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
