import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { handleUnaryCall } from '@grpc/grpc-js';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { RequestHandle } from '../../core/gateway/api.ts';
import type { Caller } from '../access/caller.ts';
import { handler, type Report } from './unary.ts';

/** `response` makes the answer. Callers leave it out where the answer has no fields. */
type Reply<Output extends DescMessage> = (
  error: EvenkeelError | null,
  response?: () => MessageInitShape<Output>,
) => void;

/** A request that was answered at once has nothing to cancel. */
const ANSWERED: RequestHandle = { cancel: () => {} };

/**
 * Serves a call by its generated messages. It does so without a door, also while the gateway is
 * full: then operators need these calls most.
 */
export function methodHandler<Input extends DescMessage, Output extends DescMessage>(
  { input, output }: { readonly input: Input; readonly output: Output },
  report: Report,
  start: (
    request: MessageShape<Input>,
    reply: Reply<Output>,
    caller: Caller,
  ) => RequestHandle | null,
  textBytesMax?: number,
): handleUnaryCall<Buffer, Buffer> {
  return handler(null, report, (bytes, reply, caller) => {
    const answer: Reply<Output> = (error, response) => {
      if (error !== null) reply(error);
      else reply(null, () => encodeMessage(output, response?.()));
    };
    return start(decodeRequest(input, bytes, textBytesMax), answer, caller) ?? ANSWERED;
  });
}

/** Makes handlers that answer by a promise. `left` is aborted when the caller waits no longer. */
export function asyncHandlers(report: Report, textBytesMax?: number) {
  return <Input extends DescMessage, Output extends DescMessage>(
    method: { readonly input: Input; readonly output: Output },
    respond: (
      request: MessageShape<Input>,
      caller: Caller,
      left: AbortSignal,
    ) => Promise<MessageInitShape<Output>>,
  ) => {
    const start = (request: MessageShape<Input>, reply: Reply<Output>, caller: Caller) => {
      const leaving = new AbortController();
      respond(request, caller, leaving.signal).then(
        (response) => reply(null, () => response),
        reply,
      );
      return { cancel: () => leaving.abort() };
    };
    return methodHandler(method, report, start, textBytesMax);
  };
}
