import { type Command, Option } from 'commander';
import { ClientError, type ClientErrorCode, EvenkeelClient } from '../../client/index.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { type CredentialFlags, credentialsOf, withCredentials } from './credentials.ts';
import { reaching, type Wait } from './reach.ts';
import { addressesOf } from './servers.ts';

/** A person waits this long for a cluster that doesn't answer. */
const DEFAULT_WAIT_SECONDS = 10;

export interface ServersFlags extends CredentialFlags {
  readonly servers?: string;
  readonly json?: true;
}

export interface ConnectionFlags extends ServersFlags {
  readonly wait: Wait;
}

/** Adds the options of every command that talks to a running cluster. */
export function withServers(command: Command): Command {
  return withCredentials(command)
    .option(
      '--servers <list>',
      "host:port of any servers, separated by commas (default: EVENKEEL_SERVERS, the file EVENKEEL_CLIENT, or those of 'evenkeel up')",
    )
    .option('--json', 'JSON on stdout');
}

/** Adds the options of commands that try again until they are answered. */
export function withConnection(command: Command, waitSeconds = DEFAULT_WAIT_SECONDS): Command {
  const wait: Wait = { ms: waitSeconds * 1_000, isGiven: false };
  return withServers(command).addOption(
    new Option('--wait <seconds>', 'how long to try again, also while no server is running')
      .default(wait, `${waitSeconds}, and 0 if all refuse the connection`)
      .argParser(parseWait),
  );
}

function parseWait(text: string): Wait {
  const seconds = Number(text);
  if (!(seconds > 0))
    throw new MisuseError(`--wait takes a number of seconds above 0, got '${text}'`);
  return { ms: seconds * 1_000, isGiven: true };
}

const HINTS: Readonly<Partial<Record<ClientErrorCode, string>>> = {
  unavailable: "'evenkeel unit list' shows which servers answer, and which units have a leader",
  unauthenticated:
    'say who you are by --tls-ca with --tls-cert and --tls-key, or with --token-file',
  permission_denied: "'evenkeel access whoami' shows your name and your grants",
  untrusted_server: '--tls-ca and --tls-server-name say which servers to trust',
};

/** Adds what to do on the command line to an error of the client. */
export function withHint(error: unknown): unknown {
  if (!(error instanceof ClientError)) return error;
  const hint = HINTS[error.code];
  return hint === undefined ? error : new FailedError(error.message, { cause: error, hint });
}

export async function withClient(
  flags: ConnectionFlags,
  use: (client: EvenkeelClient) => Promise<void>,
): Promise<void> {
  const addresses = addressesOf(flags);
  const client = new EvenkeelClient({
    addresses,
    ...credentialsOf(flags),
    retryWindowMs: flags.wait.ms,
  });
  try {
    await reaching(addresses, flags.wait, () => use(client));
  } catch (error) {
    throw withHint(error);
  } finally {
    client.close();
  }
}
