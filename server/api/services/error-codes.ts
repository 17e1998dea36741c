// `toCallStatus` gives Evenkeel's own errors their code. Those that grpc-js makes pass no interceptor,
// so they get theirs here.
import {
  Server,
  type ServerInterceptingCall,
  type ServerInterceptor,
  type StatusObject,
  status,
} from '@grpc/grpc-js';
import { Trailer } from '../../../proto/trailers.ts';
import { type CallStatus, codeOf, withTrailer } from './status.ts';

function withCode(sent: Partial<StatusObject>): StatusObject {
  const own = { code: status.INTERNAL, details: '', ...sent } as CallStatus;
  const isCoded = own.code === status.OK || own.metadata?.get(Trailer.code)[0] !== undefined;
  return (isCoded ? own : withTrailer(own, Trailer.code, codeOf(own))) as StatusObject;
}

/** Must be among the first interceptors, which get the call of grpc-js itself. */
export const codeErrors: ServerInterceptor = (_method, call) => {
  const send = call.sendStatus.bind(call);
  call.sendStatus = (sent) => send(sent.code === status.OK ? sent : withCode(sent as StatusObject));
  return call as ServerInterceptingCall;
};

/** Lets the refusal of an unknown method have its code too. */
export function codeUnknownMethods(server: Server): Server {
  const respond = Reflect.get(Server.prototype, '_respondWithError') as (
    ...args: unknown[]
  ) => void;
  Reflect.set(server, '_respondWithError', (sent: Partial<StatusObject>, ...rest: unknown[]) =>
    respond.call(server, withCode(sent), ...rest),
  );
  return server;
}
