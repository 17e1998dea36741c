import { EvenkeelError } from '../../core/error.ts';

const CODES = [
  'unauthenticated',
  'token_expired',
  'permission_denied',
  'rights_unknown',
  'certificate_lapsed',
] as const;

/**
 * Creates an authentication or authorization error. It is flagged `nothingDone`, because callers
 * are refused before any work begins.
 */
export function refusal(code: (typeof CODES)[number], text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`, { nothingDone: true });
}

/** None of this server's keys verifies the token. Another server may have newer keys. */
export class UnknownKeyError extends EvenkeelError {
  constructor(text: string) {
    super('unauthenticated', `unauthenticated: ${text}`, { nothingDone: true });
  }
}

/**
 * Whether the error is a failure of authentication, authorization or the access log. Clients treat
 * these alike.
 */
export function isAccessError(error: unknown): error is EvenkeelError {
  if (!(error instanceof EvenkeelError)) return false;
  return error.code === 'access_log_failed' || CODES.some((code) => code === error.code);
}
