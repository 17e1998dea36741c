import { constants } from 'node:http2';
import { parseServers, Trailer } from '../../proto/trailers.ts';

/**
 * HTTP/2 headers or trailers. Node has such a type too, but the client's types must not need
 * `@types/node`.
 */
export type GrpcHeaders = Readonly<Record<string, string | string[] | undefined>>;

/** The status codes of gRPC to which the client reacts. */
export const GrpcStatus = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** How a gRPC call ended: its status, and what the trailers say about retrying. */
export interface CallEnd {
  readonly code: number;
  readonly details: string;
  /** The server's own error code, which is more specific than the gRPC status. */
  readonly serverCode?: string;
  /** Set if no server has started any of the unanswered requests, so that they can't be booked. */
  readonly unprocessed?: true;
  /**
   * Set if the client certificate of this connection has ceased to be valid, so that a new
   * connection is needed.
   */
  readonly hasLapsed?: true;
  /** Set if the caller's token or certificate was refused, and a retry may present a newer one. */
  readonly isRenewable?: true;
  /** Set if the server has no key to verify the token. Another server may have newer keys. */
  readonly isKeyUnknown?: true;
  /** The delay that the server requests before the next attempt. */
  readonly retryAfterMs?: number;
  /**
   * Why the server did nothing of the request. On a stream it covers only the message that ended
   * it.
   */
  readonly nothingDone?: NothingDone;
  /** Set if a multi-step call of the Bank service booked some steps before it failed. */
  readonly isPartlyDone?: true;
  /** On a stream: the number of the message that ended it, counted from 0. */
  readonly message?: number;
  /**
   * A redirect: the addresses of servers that have the requested data, which this server does not.
   */
  readonly servers?: readonly string[];
  /** Set if the read needs archived transfers: the timestamp up to which they are archived. */
  readonly horizon?: bigint;
}

export type NothingDone = 'overloaded' | 'disk_full' | 'other_cluster';

/**
 * The error codes that refuse the caller rather than one request, and so apply to all unanswered
 * messages of a stream.
 */
const REFUSALS = [
  'unauthenticated',
  'token_expired',
  'permission_denied',
  'rights_unknown',
  'certificate_lapsed',
  'access_log_failed',
];

/**
 * Matches the number of the message that ended a stream. Servers of release 0.1.0 report it only in
 * the error text.
 */
const MESSAGE = /^message (\d+): /;

/** Parses a call's gRPC trailers. */
export function endOfTrailers(trailers: GrpcHeaders): CallEnd {
  const trailer = (name: string) => trailers[name]?.toString() ?? '';
  const numberIn = (text: string) => (/^\d+$/.test(text) ? Number(text) : undefined);
  const text = decodePercent(trailer('grpc-message'));
  const retryAfterMs = numberIn(trailer('grpc-retry-pushback-ms'));
  const message = numberIn(trailer(Trailer.message) || (MESSAGE.exec(text)?.[1] ?? ''));
  const nothingDone = trailer(Trailer.nothingDone);
  const coded = Trailer.code in trailers && { serverCode: trailer(Trailer.code) };
  if (nothingDone === 'other_cluster') return { ...otherCluster(text), ...coded };
  if (nothingDone === 'unavailable') return { ...notSent(text), ...coded };
  return {
    ...coded,
    code: numberIn(trailer('grpc-status')) ?? GrpcStatus.unknown,
    details: text.replace(MESSAGE, ''),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
    // Responses carry message numbers modulo 2^32.
    ...(message !== undefined && { message: message >>> 0 }),
    ...((nothingDone === 'overloaded' || nothingDone === 'disk_full') && { nothingDone }),
    ...(REFUSALS.includes(nothingDone) && { unprocessed: true }),
    ...(Trailer.servers in trailers && { servers: parseServers(trailer(Trailer.servers)) }),
    ...(/^\d+$/.test(trailer(Trailer.horizon)) && { horizon: BigInt(trailer(Trailer.horizon)) }),
    ...(nothingDone === 'certificate_lapsed' && { hasLapsed: true }),
    ...(Trailer.partlyDone in trailers && { isPartlyDone: true }),
    ...(Trailer.keyUnknown in trailers && { isKeyUnknown: true }),
  };
}

/** Whether a refusal of the caller came from an Evenkeel server, and not from a proxy. */
export function isServerRefusal({ details }: CallEnd): boolean {
  return REFUSALS.some((code) => details.startsWith(`${code}: `));
}

function decodePercent(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function unavailable(details: string): CallEnd {
  return { code: GrpcStatus.unavailable, details };
}

/** Returns the failure of a call that no server has processed, which is safe to retry. */
export function notSent(details: string): CallEnd {
  return { code: GrpcStatus.unavailable, details, unprocessed: true };
}

/**
 * Returns the retryable failure for a server of another cluster. The next address may belong to the
 * client's cluster.
 */
export function otherCluster(details: string): CallEnd {
  return { ...notSent(details), nothingDone: 'other_cluster' };
}

/** Returns the failure for a malformed response, from a broken server or from another program. */
export function malformed(details: string): CallEnd {
  return { code: GrpcStatus.internal, details: `bad answer: ${details}` };
}

/**
 * Maps an HTTP status without a gRPC status, which comes from a proxy, as in gRPC's
 * http-grpc-status-mapping.md.
 */
export function endOfHttpStatus(status: number): CallEnd {
  const details = `HTTP status ${status}`;
  switch (status) {
    case 400:
      return { code: GrpcStatus.internal, details };
    case 401:
      return {
        code: GrpcStatus.unauthenticated,
        details: `${details}: a proxy in between asks for credentials`,
      };
    case 403:
      return {
        code: GrpcStatus.permissionDenied,
        details: `${details}: a proxy in between doesn't let this client through`,
      };
    case 404:
      return {
        code: GrpcStatus.unimplemented,
        details: `${details}: no Evenkeel server is served at this address`,
      };
    case 429:
    case 502:
    case 503:
    case 504:
      return unavailable(details);
    default:
      return { code: GrpcStatus.unknown, details };
  }
}

/**
 * Maps the error code of an HTTP/2 stream that was reset without a gRPC status, as in "Errors" of
 * gRPC's PROTOCOL-HTTP2.md.
 */
export function endOfReset(http2Code: number): CallEnd {
  const details = `the stream was reset with HTTP/2 code ${http2Code}`;
  switch (http2Code) {
    case constants.NGHTTP2_NO_ERROR:
      return { code: GrpcStatus.internal, details: 'the stream ended without a gRPC status' };
    case constants.NGHTTP2_REFUSED_STREAM:
      return notSent(details);
    case constants.NGHTTP2_CANCEL:
      return { code: GrpcStatus.cancelled, details };
    case constants.NGHTTP2_ENHANCE_YOUR_CALM:
      return { code: GrpcStatus.resourceExhausted, details: `${details}: the peer is overloaded` };
    case constants.NGHTTP2_INADEQUATE_SECURITY:
      return {
        code: GrpcStatus.permissionDenied,
        details: `${details}: the peer requires a more secure connection`,
      };
    default:
      return { code: GrpcStatus.internal, details };
  }
}

/** The result of one attempt: the decoded response, or how the call failed. */
export type TryResult<T> = { readonly value: T } | { readonly end: CallEnd };
