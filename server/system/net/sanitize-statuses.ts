import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { shortLine } from '../text/plain-text.ts';

/**
 * Maximum length of a gRPC status's details, in UTF-16 code units. Each encodes to at most 9 bytes,
 * so the headers stay below the 8 KiB that clients in other languages accept.
 */
export const DETAILS_CHARS_MAX = 800;

/**
 * Truncates and sanitizes the details of every gRPC status, which may quote a caller's input.
 * grpc-js throws on a lone surrogate, and HTTP/2 closes the connection if headers exceed about 64
 * KiB.
 */
export const sanitizeStatuses: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    sendStatus: (status, send) =>
      send({ ...status, details: shortLine(status.details ?? '', DETAILS_CHARS_MAX) }),
  });
