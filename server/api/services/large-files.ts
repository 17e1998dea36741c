import type { ServerInterceptingCall, ServerInterceptor } from '@grpc/grpc-js';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { OPENING_REQUEST_BYTES_MAX } from './limits.ts';

const OPENING_PATH = `/${Bank.typeName}/${Bank.method.openInstitution.name}`;

/**
 * Lets OpenInstitution alone have a larger request than other calls. grpc-js has one limit for a whole
 * server, and copies it into each call. Only the first interceptor gets that call.
 */
export const takeLargeFiles: ServerInterceptor = ({ path }, call) => {
  if (path === OPENING_PATH) {
    Reflect.set(call, 'maxReceiveMessageSize', OPENING_REQUEST_BYTES_MAX);
    Reflect.set(Reflect.get(call, 'decoder'), 'maxReadMessageLength', OPENING_REQUEST_BYTES_MAX);
  }
  return call as ServerInterceptingCall;
};
