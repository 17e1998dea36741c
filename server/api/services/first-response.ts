import { EventEmitter } from 'node:events';
import type { handleUnaryCall, ServerUnaryCall } from '@grpc/grpc-js';
import type { CallStatus } from './status.ts';

type Call = ServerUnaryCall<Buffer, Buffer>;

/**
 * Calls one of this server's handlers in-process, and returns its response or error. A stream is
 * cancelled after its first message.
 */
export function firstResponse(
  handler: handleUnaryCall<Buffer, Buffer>,
  parts: Pick<Call, 'request' | 'metadata' | 'getDeadline'>,
  signal: AbortSignal,
): Promise<Buffer | CallStatus> {
  const { promise, resolve } = Promise.withResolvers<Buffer | CallStatus>();
  const cancel = () => call.emit('cancelled');
  const end = (outcome: Buffer | CallStatus) => {
    signal.removeEventListener('abort', cancel);
    resolve(outcome);
    cancel();
  };
  const call: EventEmitter = Object.assign(new EventEmitter(), parts, { write: end });
  call.on('error', end);
  signal.addEventListener('abort', cancel);
  handler(call as Call, (error, response) => end((error as CallStatus | null) ?? response!));
  return promise;
}
