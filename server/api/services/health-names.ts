import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';

const NAMES = [
  '',
  'evenkeel.v1.Ledger',
  'evenkeel.v1.Bank',
  'evenkeel.v1.Cluster',
  'evenkeel.v1.Audit',
] as const;
/** The service names that gRPC health checks report on. '' is the server as a whole. */
export type HealthName = (typeof NAMES)[number];

/**
 * Maps every unknown service name in a health watch to `unknown`. The health service keeps each
 * watched name for ever, and anybody may send one of a megabyte.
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
