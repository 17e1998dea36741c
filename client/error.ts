import { type CallEnd, GrpcStatus, type NothingDone } from './connection/call-end.ts';

/**
 * - `invalid_argument`: the request, or an option of the client, is wrong. Nothing was done. Don't
 *   retry.
 * - `failed_precondition`: the cluster is not in the right state, for example because it has
 *   reached its limit of ledgers. The message names the reason. Don't retry before that has changed.
 * - `already_exists`: `createLedger` got a number or a name that another ledger has.
 * - `not_found`: the account doesn't exist, or the trial balance of that epoch is no longer kept.
 * - `archived`: the read needs transfers that only the backup has now. See `ArchivedError`. Don't
 *   retry.
 * - `unauthenticated`: the server, or a proxy in between, wants a certificate or a token, or
 *   refuses the one that it got. Nothing was done. Don't retry before that has changed.
 * - `permission_denied`: the caller's grants don't allow the request, or a proxy doesn't. Nothing
 *   was done. Don't retry before that has changed.
 * - `untrusted_server`: with `tls`, each server has presented a certificate that isn't trusted, or
 *   doesn't use TLS. Nothing was done.
 * - `other_cluster`: all servers belong to another cluster than the client's, such as one that was
 *   restored from a backup. Nothing was done. Only a new client can use that cluster.
 * - `unimplemented`: the program at this address doesn't know the call. It is not an Evenkeel
 *   server, or is too old for the call. Nothing was done.
 * - `disk_full`: the disks of all servers that could book the request stayed full until it timed
 *   out. Nothing was booked.
 * - `overloaded`: the cluster stayed overloaded until the request timed out. Nothing was begun.
 *   Retry later, with less at a time.
 * - `unavailable`: no server could be reached in time. Nothing was done.
 * - `outcome_unknown`: the request was sent, and no response came in time. It may be booked: retry
 *   with the same id. This code is also used if the caller was refused in a later attempt, or in
 *   the middle of a `bank` call.
 * - `aborted`: the `signal` of the call was aborted, and nothing was booked. A write that was sent
 *   has `outcome_unknown` instead. `cause` is the signal's reason.
 * - `closed`: the client was closed before the response. A write that was sent may be booked,
 *   and `nothingDone` is then false.
 *
 * Its field `nothingDone` is true if the call has certainly changed nothing, as every read. It is false
 * for `outcome_unknown`, and for a write whose refusal follows an unanswered attempt, unless the code is
 * `invalid_argument`. `serverCode` is the server's own code, such as `unknown_ledger`, or ''.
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

/** The error with which calls reject. `code` says what happened, and whether to retry. */
export class ClientError extends Error {
  readonly code: ClientErrorCode;
  /**
   * True if the call has certainly changed nothing, which holds for every read. If false, it may
   * have taken effect: send it again with the same ids. It is false for `outcome_unknown`, for
   * `closed` after a write was sent, and for a refusal that follows an unanswered attempt.
   */
  readonly nothingDone: boolean;
  /** The server's own error code, such as `unknown_ledger`, or '' if it has sent none. */
  readonly serverCode: string;

  constructor(
    code: ClientErrorCode,
    message: string,
    options?: { cause?: unknown; nothingDone?: boolean; serverCode?: string | undefined },
  ) {
    super(`[${code}] ${message}`, options);
    this.name = 'ClientError';
    this.code = code;
    this.nothingDone = options?.nothingDone ?? (code !== 'outcome_unknown' && code !== 'closed');
    this.serverCode = options?.serverCode ?? '';
  }

  /**
   * Makes `instanceof` work across the packages `evenkeel` and `@evenkeel/client`, each of which
   * has its own copy of the error classes.
   */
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

/** A read needs old transfers that were archived: they are only in the backup now. */
export class ArchivedError extends ClientError {
  /** The archive horizon, in nanoseconds since 1970. All later transfers can still be read. */
  readonly horizon: bigint;

  constructor(message: string, horizon: bigint) {
    super('archived', message.replace(/^archived: /, ''), { serverCode: 'archived' });
    this.horizon = horizon;
  }
}

/**
 * Whether the call was refused regardless of its content: unauthenticated, not permitted or not
 * implemented. Such a refusal may come from a proxy that knows nothing of the ledger.
 */
export function isCallerRefused({ code }: CallEnd): boolean {
  return (
    code === GrpcStatus.unauthenticated ||
    code === GrpcStatus.permissionDenied ||
    code === GrpcStatus.unimplemented
  );
}

/**
 * Returns the error for a failed call that no retry would change, or null if a retry might succeed.
 *
 * `mayBeDone` means that an earlier attempt got no response. The result is then `outcome_unknown`
 * if this refusal says nothing about that attempt: the caller itself was refused, or the server is
 * too old for the request.
 */
export function finalError(end: CallEnd, address: string, mayBeDone = false): ClientError | null {
  const error = refusalOf(end, address);
  if (error === null) return null;
  const { serverCode } = end;
  if (end.isPartlyDone)
    return new ClientError(
      'outcome_unknown',
      `${end.details}; part of the request may be booked: remove the cause, and send the same request again`,
      { cause: error, serverCode },
    );
  const isUnknown = isCallerRefused(end) || end.details.includes('older than your client');
  if (mayBeDone && isUnknown) return gaveUp(true, { text: error.message, serverCode });
  // An invalid request was refused in every attempt. Any other refusal depends on the cluster's
  // state, which the earlier attempt may itself have changed.
  const nothingDone = !mayBeDone || error.code === 'invalid_argument';
  return Object.assign(error, { nothingDone }, serverCode !== undefined && { serverCode });
}

function refusalOf({ code, details, horizon }: CallEnd, address: string): ClientError | null {
  if (horizon !== undefined) return new ArchivedError(details, horizon);
  switch (code) {
    case GrpcStatus.invalidArgument:
    case GrpcStatus.outOfRange:
      return new ClientError('invalid_argument', details);
    case GrpcStatus.resourceExhausted:
      // gRPC uses this status both for a busy server and for a request that is too large.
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

/**
 * Why an attempt failed. `nothingDone` is set if it certainly had no effect, and is the error code
 * to report.
 */
export interface FailReason {
  readonly text: string;
  readonly nothingDone?: NothingDone | 'untrusted_server' | undefined;
  readonly serverCode?: string | undefined;
}

export function reasonOf(
  address: string,
  { details, nothingDone, serverCode }: CallEnd,
): FailReason {
  return { text: `${address}: ${details}`, nothingDone, serverCode };
}

/**
 * The failure reason of a request that waited for the client's concurrency limit and was never
 * sent.
 */
export const NOT_SENT: FailReason = {
  text: 'overloaded: this client sends requests faster than the cluster answers; nothing of this request was begun',
  nothingDone: 'overloaded',
};

/** Whether the failed attempt certainly had no effect. */
export function hadNoEffect({ unprocessed, nothingDone }: CallEnd): boolean {
  return unprocessed === true || nothingDone !== undefined;
}

/**
 * The least time worth allowing for an attempt. With less, a short pause of client or server could
 * make it time out.
 */
export const TRY_MS_MIN = 100;

/**
 * Whether a `disk_full` refusal should be final, because too little time is left for `pauseMs` and
 * another attempt. Such attempts are slow, since a server first waits for another to take over, and
 * one that the deadline cuts off would leave the outcome unknown.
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

/**
 * Returns the error for a request that is not retried any more. `mayBeDone` means that it may be
 * booked.
 */
export function gaveUp(
  mayBeDone: boolean,
  { text, nothingDone, serverCode }: FailReason,
): ClientError {
  if (mayBeDone) {
    return new ClientError(
      'outcome_unknown',
      `no answer came in time (last: ${text}); it may be booked: ask again with the same id`,
      { serverCode },
    );
  }
  return nothingDone === undefined
    ? new ClientError('unavailable', `no server could be asked in time (last: ${text})`, {
        serverCode,
      })
    : new ClientError(nothingDone, text, { serverCode });
}

/** Returns the error for a call that closing the client has ended, or has refused. */
export function closedError(mayBeDone: boolean): ClientError {
  const advice = mayBeDone
    ? ' before the answer; it may be booked: ask again with the same id'
    : '';
  return new ClientError('closed', `the client was closed${advice}`, { nothingDone: !mayBeDone });
}

/**
 * Returns the error for a call that was aborted by its caller's signal, or by closing the client.
 */
export function abortError(reason: unknown, mayBeDone: boolean): ClientError {
  if (reason instanceof ClientError && reason.code === 'closed')
    return mayBeDone ? closedError(true) : reason;
  return mayBeDone
    ? new ClientError(
        'outcome_unknown',
        'aborted before the answer; it may be booked: ask again with the same id',
        { cause: reason },
      )
    : new ClientError('aborted', 'the caller has aborted this request', { cause: reason });
}

/**
 * Suppresses the unhandled-rejection error of a promise. Closing a client rejects its calls in
 * flight, and Node would end the process if nobody awaits them.
 */
export function markHandled(promise: Promise<unknown>): void {
  promise.catch(() => {});
}
