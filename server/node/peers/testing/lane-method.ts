import type { MethodDefinition } from '@grpc/grpc-js';
import { STREAM_PATH } from '../grpc-transport.ts';

/**
 * The grpc-js definition of a peer stream. Servers of release 0.1.0 use grpc-js, so tests play the
 * other end with it.
 */
export const LANE_METHOD: MethodDefinition<Uint8Array, Uint8Array> = {
  path: STREAM_PATH,
  requestStream: true,
  responseStream: true,
  requestSerialize: (bytes) => Buffer.from(bytes),
  requestDeserialize: (bytes) => bytes,
  responseSerialize: (bytes) => Buffer.from(bytes),
  responseDeserialize: (bytes) => bytes,
};
