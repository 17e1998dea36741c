// Adds the error-code trailer to errors that grpc-js generates itself, which bypass the
// interceptors. Evenkeel's own errors get theirs from `toCallStatus`.
import {
  Server,
  type ServerInterceptingCall,
  type ServerInterceptor,
  type StatusObject,
  status,
} from '@grpc/grpc-js';
import { Trailer } from '../../../proto/trailers.ts';
import { type CallStatus, errorCodeOf, withTrailer } from './status.ts';

function withCode(sent: Partial<StatusObject>): StatusObject {
  const own = { code: status.INTERNAL, details: '', ...sent } as CallStatus;
  const isCoded = own.code === status.OK || own.metadata?.get(Trailer.code)[0] !== undefined;
  return (isCoded ? own : withTrailer(own, Trailer.code, errorCodeOf(own))) as StatusObject;
}

/**
 * Adds the error-code trailer to every failed call that lacks one. It patches the raw grpc-js call,
 * so it must run before any interceptor that wraps that.
 */
export const codeErrors: ServerInterceptor = (_method, call) => {
  const send = call.sendStatus.bind(call);
  call.sendStatus = (sent) => send(sent.code === status.OK ? sent : withCode(sent as StatusObject));
  return call as ServerInterceptingCall;
};

/** Patches the server so that its error for an unknown method has the error-code trailer too. */
export function codeUnknownMethods(server: Server): Server {
  const respond = Reflect.get(Server.prototype, '_respondWithError') as (
    ...args: unknown[]
  ) => void;
  Reflect.set(server, '_respondWithError', (sent: Partial<StatusObject>, ...rest: unknown[]) =>
    respond.call(server, withCode(sent), ...rest),
  );
  return server;
}
