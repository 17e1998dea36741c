import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';

const NAMES = [
  '',
  'evenkeel.v1.Ledger',
  'evenkeel.v1.Bank',
  'evenkeel.v1.Cluster',
  'evenkeel.v1.Audit',
] as const;
/** Health checks tell of these services. */
export type HealthName = (typeof NAMES)[number];

/**
 * Passes every unknown service name on to the health service as `unknown`, because that service
 * keeps each name that was ever watched, and anybody may send one of a megabyte.
 */
export const knownHealthNames: ServerInterceptor = ({ path }, call) => {
  if (path !== '/grpc.health.v1.Health/Watch') return call as ServerInterceptingCall;
  return new ServerInterceptingCall(call, {
    start: (begin) =>
      begin({
        onReceiveMessage: ({ service }: { service: string }, pass) =>
          pass({ service: NAMES.find((name) => name === service) ?? 'unknown' }),
      }),
  });
};
