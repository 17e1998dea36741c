import { ClientError, type ClientErrorCode } from '../../client/index.ts';
import { FailedError } from '../../tools/terminal/exit.ts';

const HINTS: Readonly<Partial<Record<ClientErrorCode, string>>> = {
  unavailable: "'evenkeel unit list' shows which servers answer, and which units have a leader",
  unauthenticated:
    'identify yourself with --tls-cert and --tls-key, or with --token-file; both need --tls-ca',
  permission_denied: "'evenkeel access whoami' shows your name and your grants",
  untrusted_server: '--tls-ca and --tls-server-name say which servers to trust',
};

/** Wraps a `ClientError` with advice for command-line users, if there is any for its code. */
export function withHint(error: unknown): unknown {
  if (!(error instanceof ClientError)) return error;
  const hint = HINTS[error.code];
  return hint === undefined ? error : new FailedError(error.message, { cause: error, hint });
}
