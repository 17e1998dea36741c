import { type CallEnd, GrpcStatus, type NothingDone } from './connection/call-end.ts';

/**
 * - `invalid_argument`: the request, or an option of the client, is wrong. Nothing was done. Don't
 *   retry.
 * - `failed_precondition`: the cluster is not in the right state, for example because it has as
 *   many ledgers as it takes. The text names the reason. Nothing was done. Don't retry before that
 *   has changed.
 * - `already_exists`: `createLedger` got a number or a name that another ledger has.
 * - `not_found`: the account doesn't exist, or the epoch is no longer kept.
 * - `archived`: the read needs transfers that only the backup has now. See `ArchivedError`. Don't
 *   retry.
 * - `unauthenticated`: the server, or a proxy in between, wants a certificate or a token, or refuses
 *   the one that it got. Nothing was done. Don't retry before that has changed.
 * - `permission_denied`: the caller's grants don't allow the request, or a proxy doesn't. Nothing
 *   was done. Don't retry before that has changed.
 * - `untrusted_server`: with `tls`, each server has shown a certificate that isn't trusted, or
 *   speaks no TLS. Nothing was done.
 * - `other_cluster`: all servers belong to another cluster than the client's, such as one that was
 *   restored from a backup. Nothing was done. Only a new client can use that cluster.
 * - `unimplemented`: the program at this address doesn't know the call. It is no Evenkeel server,
 *   or too old for the call. Nothing was done.
 * - `disk_full`: the disks of all servers that could book it were full until its time was over.
 *   Nothing was booked.
 * - `overloaded`: the cluster had too much to do until its time was over. Nothing was begun. Ask
 *   again later, with less at a time.
 * - `unavailable`: no server could be asked in time. Nothing was done.
 * - `outcome_unknown`: the request was sent, and no answer came in time. It may be booked: ask
 *   again with the same id. This holds also if the caller was refused in a later try, or in the
 *   middle of a call of the bank.
 * - `aborted`: the `signal` of the call was aborted, and nothing was booked. A write that was sent
 *   has `outcome_unknown` instead. `cause` is the signal's reason.
 * - `closed`: the client was closed before the answer. A request that was sent may be booked.
 */
export type ClientErrorCode =
  | 'invalid_argument'
  | 'failed_precondition'
  | 'already_exists'
  | 'not_found'
  | 'archived'
  | 'unauthenticated'
  | 'permission_denied'
  | 'untrusted_server'
  | 'other_cluster'
  | 'unimplemented'
  | 'disk_full'
  | 'overloaded'
  | 'unavailable'
  | 'outcome_unknown'
  | 'aborted'
  | 'closed';

export class ClientError extends Error {
  readonly code: ClientErrorCode;

  constructor(code: ClientErrorCode, message: string, options?: { cause?: unknown }) {
    super(`[${code}] ${message}`, options);
    this.name = 'ClientError';
    this.code = code;
  }

  /** The packages `evenkeel` and `@evenkeel/client` each have these classes, and know each other's errors. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: this is the class after `instanceof`, perhaps a subclass
    return isInstance(value, this);
  }
}

function isInstance(value: unknown, kind: object): boolean {
  if (Function.prototype[Symbol.hasInstance].call(kind, value)) return true;
  if (!(value instanceof Error) || value.name !== 'ClientError') return false;
  return kind === ClientError || (kind === ArchivedError && 'horizon' in value);
}

export class ArchivedError extends ClientError {
  /** All transfers after this timestamp are there. */
  readonly horizon: bigint;

  constructor(message: string, horizon: bigint) {
    super('archived', message.replace(/^archived: /, ''));
    this.horizon = horizon;
  }
}

/** Whoever answered refuses this client, whatever it asks, and may know nothing of the ledger. */
export function isTurnedAway({ code }: CallEnd): boolean {
  return (
    code === GrpcStatus.unauthenticated ||
    code === GrpcStatus.permissionDenied ||
    code === GrpcStatus.unimplemented
  );
}

/**
 * Gives the error of a call that no other try would change, or null if one might.
 *
 * `mayBeDone` tells that an earlier try had no answer. If that try was booked, the ledger would say
 * so, but a program that refuses the client can't tell, nor can a server that is too old for the request.
 */
export function finalError(end: CallEnd, address: string, mayBeDone = false): ClientError | null {
  const error = refusalOf(end, address);
  if (error === null) return null;
  if (end.isPartlyDone)
    return new ClientError(
      'outcome_unknown',
      `${end.details}; a part may be booked: remove the cause, and send the same request again`,
      { cause: error },
    );
  const cannotTell = isTurnedAway(end) || end.details.includes('older than your client');
  return mayBeDone && cannotTell ? gaveUp(true, { text: error.message }) : error;
}

function refusalOf({ code, details, horizon }: CallEnd, address: string): ClientError | null {
  if (horizon !== undefined) return new ArchivedError(details, horizon);
  switch (code) {
    case GrpcStatus.invalidArgument:
    case GrpcStatus.outOfRange:
      return new ClientError('invalid_argument', details);
    case GrpcStatus.resourceExhausted:
      // gRPC has one status for a busy server and for a request that no server will take.
      return details.startsWith('Received message larger than max')
        ? new ClientError('invalid_argument', `the request is too large; split it (${details})`)
        : null;
    case GrpcStatus.failedPrecondition:
      return new ClientError('failed_precondition', details);
    case GrpcStatus.alreadyExists:
      return new ClientError('already_exists', details);
    case GrpcStatus.notFound:
      return new ClientError('not_found', details);
    case GrpcStatus.unauthenticated:
      return new ClientError('unauthenticated', `${address}: ${details}`);
    case GrpcStatus.permissionDenied:
      return new ClientError('permission_denied', `${address}: ${details}`);
    case GrpcStatus.unimplemented:
      return new ClientError('unimplemented', `${address}: ${details}`);
    default:
      return null;
  }
}

/** The reason why a request had no answer, and whether nothing of it was done in the last try. */
export interface Reason {
  readonly text: string;
  readonly nothingDone?: NothingDone | 'untrusted_server' | undefined;
}

export function reasonOf(address: string, { details, nothingDone }: CallEnd): Reason {
  return { text: `${address}: ${details}`, nothingDone };
}

/** The reason for a request that waited for its turn and was never sent. */
export const NO_TURN: Reason = {
  text: 'overloaded: the cluster answers more slowly than this client asks; nothing of this request was begun',
  nothingDone: 'overloaded',
};

/** Tells that nothing was booked in this try. */
export function isUnbegun({ unprocessed, nothingDone }: CallEnd): boolean {
  return unprocessed === true || nothingDone !== undefined;
}

/** A try needs this long at least to be safe from a busy moment of either end. */
export const TRY_MS_MIN = 100;

/**
 * A server waits before it says that disks are full, because another one might take over. If too
 * little time is left for the pause and another such try, this refusal counts: a try that is cut off
 * would leave the outcome unknown.
 */
export function isLastRefusal(
  end: CallEnd,
  { sentMs, deadlineMs }: { readonly sentMs: number; readonly deadlineMs: number },
  pauseMs: number,
): boolean {
  const nowMs = performance.now();
  const tryMs = Math.max(TRY_MS_MIN, 3 * (nowMs - sentMs));
  return end.nothingDone === 'disk_full' && nowMs + pauseMs + tryMs >= deadlineMs;
}

export function gaveUp(mayBeDone: boolean, { text, nothingDone }: Reason): ClientError {
  if (mayBeDone) {
    return new ClientError(
      'outcome_unknown',
      `no answer came in time (last: ${text}); it may be booked: ask again with the same id`,
    );
  }
  return nothingDone === undefined
    ? new ClientError('unavailable', `no server could be asked in time (last: ${text})`)
    : new ClientError(nothingDone, text);
}

/** Gives the error of a call that its caller, or the end of the client, has ended. */
export function abortedBy(reason: unknown, mayBeDone: boolean): ClientError {
  if (reason instanceof ClientError && reason.code === 'closed') return reason;
  return mayBeDone
    ? new ClientError(
        'outcome_unknown',
        'aborted before the answer; it may be booked: ask again with the same id',
        { cause: reason },
      )
    : new ClientError('aborted', 'the caller has aborted this request', { cause: reason });
}

/**
 * A closed client rejects its calls under way. Whoever closes it need not look at them any more,
 * and Node would end the process for a rejection that nobody looks at.
 */
export function ignoreIfUnseen(promise: Promise<unknown>): void {
  promise.catch(() => {});
}
