import { ClientError, type ClientErrorCode } from '../../client/index.ts';
import { FailedError } from '../../tools/terminal/exit.ts';

const HINTS: Readonly<Partial<Record<ClientErrorCode, string>>> = {
  unavailable: "'evenkeel unit list' shows which servers answer, and which units have a leader",
  unauthenticated:
    'identify yourself with --tls-cert and --tls-key, or with --token-file; both need --tls-ca',
  permission_denied: "'evenkeel access whoami' shows your name and your grants",
  untrusted_server: '--tls-ca and --tls-server-name say which servers to trust',
};

/** Adds what to do on the command line to an error of the client. */
export function withHint(error: unknown): unknown {
  if (!(error instanceof ClientError)) return error;
  const hint = HINTS[error.code];
  return hint === undefined ? error : new FailedError(error.message, { cause: error, hint });
}
