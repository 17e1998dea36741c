import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { shortLine } from '../text/plain-text.ts';

/**
 * The details of a status may have this many UTF-16 units. Each takes at most nine bytes when
 * encoded, so the headers stay below the 8 KiB that clients of other languages take.
 */
export const DETAILS_CHARS_MAX = 800;

/**
 * All errors of every gRPC server leave through this interceptor. Details may quote what a caller
 * has sent. grpc-js throws out of its current callback if they hold half a surrogate pair, and
 * HTTP/2 ends the connection if headers take more than about 64 KiB.
 */
export const plainStatuses: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    sendStatus: (status, send) =>
      send({ ...status, details: shortLine(status.details ?? '', DETAILS_CHARS_MAX) }),
  });
