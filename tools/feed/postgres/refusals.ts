import pg from 'pg';
import { FeedError } from '../error.ts';
import { otherForm } from './tables.ts';

/**
 * Matches the SQLSTATEs of a refused login, a missing database, a missing privilege, or a reserved
 * schema name.
 */
const DENIED = /^(28...|3D000|42501|42939)$/;
const BROKEN_CONSTRAINT = /^23...$/;
/**
 * Matches the SQLSTATEs that, during login, mean an unknown, unchangeable or invalid setting in
 * `options`.
 */
const BAD_SETTING = /^(42704|42601|55P02|22023)$/;
/**
 * The SQLSTATE that PgBouncer uses for all its errors, including transient ones, so they are
 * classified by their message.
 */
const POOLER = '08P01';
const POOLER_DENIED =
  /authentication failed|no such (database|user)|login rejected|no authentication method|SSL required|wrong password type|(database|role) ".*" does not exist|no pg_hba\.conf entry|not permitted to log in/;
const POOLER_BAD_SETTING = /^unsupported (options )?startup parameter/;
const BAD_TLS =
  /CERT|CRL|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$|^ERR_SSL_.*(PROTOCOL|VERSION|HANDSHAKE_FAILURE|UNKNOWN_CA)/;
const UNKNOWN_METHOD = /^Unknown authenticationOk message type/;
const NO_TLS = 'The server does not support SSL connections';

/**
 * Converts a PostgreSQL error that a retry would only repeat into a `FeedError`, and returns any
 * other error unchanged.
 */
export function classifyError(error: unknown): unknown {
  if (!(error instanceof pg.DatabaseError)) return error;
  const { code = '', message } = error;
  if (BROKEN_CONSTRAINT.test(code))
    return otherForm(`PostgreSQL refuses the rows (${message})`, error);
  const isDenied = DENIED.test(code) || (code === POOLER && POOLER_DENIED.test(message));
  return isDenied ? denied(message, error) : error;
}

/**
 * Converts a permanent failure of a PostgreSQL login (TLS, settings or authentication) into a
 * `FeedError`, and returns any other error unchanged.
 */
export function classifyLoginError(error: Error): Error {
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (message === NO_TLS || BAD_TLS.test(code)) {
    const text = `TLS with PostgreSQL fails (${message}): check the host's name, sslmode, sslrootcert and sslcrl`;
    return new FeedError('access_denied', text, { cause: error });
  }
  if (BAD_SETTING.test(code) || (code === POOLER && POOLER_BAD_SETTING.test(message))) {
    const text = `PostgreSQL refuses a setting (${message}): check options in the address, and PGOPTIONS`;
    return new FeedError('unknown_target', text, { cause: error });
  }
  if (UNKNOWN_METHOD.test(message)) {
    const text =
      'PostgreSQL asks for a login method that the feed does not support, such as Kerberos: give its user scram-sha-256 or cert in pg_hba.conf';
    return new FeedError('access_denied', text, { cause: error });
  }
  // `pg` itself refuses a server that can't prove that it knows the password.
  return message.startsWith('SASL: ') ? denied(message, error) : (classifyError(error) as Error);
}

/** Whether a login that was refused without TLS might succeed with it, or the reverse. */
export function mayToggleTls(error: Error): boolean {
  const { code, message } = error as NodeJS.ErrnoException;
  return message === NO_TLS || code === '28000' || (code === POOLER && message === 'SSL required');
}

export function denied(what: string, cause?: unknown): FeedError {
  return new FeedError(
    'access_denied',
    `PostgreSQL refuses the feed (${what}): check user and database in the address, the password in --password-file or PGPASSWORD, and that the user may create tables in the schema`,
    { cause },
  );
}

export function lacksTls(error: Error): boolean {
  return error.message === NO_TLS;
}
