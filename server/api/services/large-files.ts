import type { ServerInterceptingCall, ServerInterceptor } from '@grpc/grpc-js';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { OPENING_REQUEST_BYTES_MAX } from './limits.ts';

const OPENING_PATH = `/${Bank.typeName}/${Bank.method.openInstitution.name}`;

/**
 * Raises the request size limit for Bank/OpenInstitution only. grpc-js copies one server-wide limit
 * into each call, so this patches the raw call, and must run before any interceptor that wraps
 * that.
 */
export const allowLargeFiles: ServerInterceptor = ({ path }, call) => {
  if (path === OPENING_PATH) {
    Reflect.set(call, 'maxReceiveMessageSize', OPENING_REQUEST_BYTES_MAX);
    Reflect.set(Reflect.get(call, 'decoder'), 'maxReadMessageLength', OPENING_REQUEST_BYTES_MAX);
  }
  return call as ServerInterceptingCall;
};
