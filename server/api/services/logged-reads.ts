import type { DescMethod } from '@bufbuild/protobuf';
import type { handleUnaryCall } from '@grpc/grpc-js';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { pathOf } from '../../system/net/server-calls.ts';
import { logRead } from '../access/read-log.ts';
import { ruleOf } from '../access/rules.ts';
import { callerOf } from './authorizer.ts';
import { type OnDefect, toReportedStatus } from './unary.ts';

export type Handler = handleUnaryCall<Buffer, Buffer>;

/** Whether a method is unary, and may show accounts or customers to a reader. */
export function readsBooks(method: DescMethod): boolean {
  const allowsReaders = ruleOf(pathOf(method)).who.includes('reader');
  return method.methodKind === 'unary' && allowsReaders && method !== Cluster.method.reportFeed;
}

/** Wraps a read's handler, so that a caller with a logged grant gets the response only after it is logged. */
export function withReadLogged(method: DescMethod, handler: Handler, report: OnDefect): Handler {
  return (call, reply) => {
    const caller = callerOf(call);
    if (!caller.logsReads) return handler(call, reply);
    const log = async (response: Buffer): Promise<void> =>
      logRead(caller, method, call.request, response);
    handler(call, (error, response) => {
      if (error !== null) return reply(error);
      log(response!).then(
        () => reply(null, response),
        (failure: unknown) => reply(toReportedStatus(failure, report)),
      );
    });
  };
}
