import { EvenkeelError } from '../../core/error.ts';

const CODES = [
  'unauthenticated',
  'token_expired',
  'permission_denied',
  'rights_unknown',
  'certificate_lapsed',
] as const;

/** A caller is always refused before anything of its request is begun. */
export function refusal(code: (typeof CODES)[number], text: string): EvenkeelError {
  return new EvenkeelError(code, `${code}: ${text}`, { nothingDone: true });
}

/** No key of this server fits the token. Another server may have newer keys. */
export class UnknownKeyError extends EvenkeelError {
  constructor(text: string) {
    super('unauthenticated', `unauthenticated: ${text}`, { nothingDone: true });
  }
}

/** Tells whether the error is about who has asked, or about recording that. Clients treat both alike. */
export function isRefusal(error: unknown): error is EvenkeelError {
  if (!(error instanceof EvenkeelError)) return false;
  return error.code === 'access_log_failed' || CODES.some((code) => code === error.code);
}
