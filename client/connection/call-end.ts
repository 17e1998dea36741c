import { constants } from 'node:http2';
import { parseServers, Trailer } from '../../proto/trailers.ts';

/** Node has such a type too, but the client's types must check without `@types/node`. */
export type Headers = Readonly<Record<string, string | string[] | undefined>>;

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

/** Describes how a call ended. */
export interface CallEnd {
  readonly code: number;
  readonly details: string;
  /** No server has begun with what is unanswered, so the next try is as good as the first. */
  readonly unprocessed?: true;
  /** The certificate that this connection has shown counts no longer. */
  readonly hasLapsed?: true;
  /** The caller's token or certificate was refused, and the next try may show another. */
  readonly isRenewable?: true;
  /** No key of this server fits the token. Another server may have newer keys. */
  readonly isKeyUnknown?: true;
  /** The server asks to wait at least this long before the next try. */
  readonly retryAfterMs?: number;
  /** Set if the server did nothing of the one request that this answers. */
  readonly nothingDone?: NothingDone;
  /** Some steps of a call of the bank were booked before it failed. */
  readonly isPartlyDone?: true;
  /** On a stream this is the number of the message that ended it, counted from 0. */
  readonly message?: number;
  /** The server lacks what was asked for, and the servers at these addresses have it. */
  readonly servers?: readonly string[];
  /** The read needs transfers that are archived up to this timestamp. */
  readonly horizon?: bigint;
}

export type NothingDone = 'overloaded' | 'disk_full' | 'other_cluster';

/** These reasons are about the caller, and hold for all unanswered messages of a stream. */
const REFUSALS = [
  'unauthenticated',
  'token_expired',
  'permission_denied',
  'rights_unknown',
  'certificate_lapsed',
  'access_log_failed',
];

/** Servers of 0.1.0 name the message that ends its stream in the text alone. */
const MESSAGE = /^message (\d+): /;

/** Reads what a server says at the end of a call. */
export function endOfTrailers(trailers: Headers): CallEnd {
  const trailer = (name: string) => trailers[name]?.toString() ?? '';
  const numberIn = (text: string) => (/^\d+$/.test(text) ? Number(text) : undefined);
  const text = decodePercent(trailer('grpc-message'));
  const retryAfterMs = numberIn(trailer('grpc-retry-pushback-ms'));
  const message = numberIn(trailer(Trailer.message) || (MESSAGE.exec(text)?.[1] ?? ''));
  const nothingDone = trailer(Trailer.nothingDone);
  if (nothingDone === 'other_cluster') return otherCluster(text);
  if (nothingDone === 'unavailable') return notAsked(text);
  return {
    code: numberIn(trailer('grpc-status')) ?? GrpcStatus.unknown,
    details: text.replace(MESSAGE, ''),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
    // Answers give the number in 32 bits.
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

/** Tells an Evenkeel server's refusal of a caller from that of a proxy. */
export function isOwnRefusal({ details }: CallEnd): boolean {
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

/** No server was asked at all. */
export function notAsked(details: string): CallEnd {
  return { code: GrpcStatus.unavailable, details, unprocessed: true };
}

/** The server is not one of the client's cluster, but the next address may be. */
export function otherCluster(details: string): CallEnd {
  return { ...notAsked(details), nothingDone: 'other_cluster' };
}

/** Another program than an Evenkeel server has answered, or a broken server. */
export function unreadable(details: string): CallEnd {
  return { code: GrpcStatus.internal, details: `bad answer: ${details}` };
}

/**
 * Gives the meaning of an HTTP status without a gRPC status, which comes from a proxy. The table is
 * gRPC's http-grpc-status-mapping.md.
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
 * Gives the meaning of a reset stream without a gRPC status. The table is "Errors" in gRPC's
 * PROTOCOL-HTTP2.md.
 */
export function endOfReset(http2Code: number): CallEnd {
  const details = `the stream was reset with HTTP/2 code ${http2Code}`;
  switch (http2Code) {
    case constants.NGHTTP2_NO_ERROR:
      return { code: GrpcStatus.internal, details: 'the stream ended without a gRPC status' };
    case constants.NGHTTP2_REFUSED_STREAM:
      return notAsked(details);
    case constants.NGHTTP2_CANCEL:
      return { code: GrpcStatus.cancelled, details };
    case constants.NGHTTP2_ENHANCE_YOUR_CALM:
      return { code: GrpcStatus.resourceExhausted, details: `${details}: too much was asked` };
    case constants.NGHTTP2_INADEQUATE_SECURITY:
      return {
        code: GrpcStatus.permissionDenied,
        details: `${details}: the connection is not secure enough for it`,
      };
    default:
      return { code: GrpcStatus.internal, details };
  }
}
