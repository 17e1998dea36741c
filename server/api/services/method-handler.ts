import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import type { handleUnaryCall } from '@grpc/grpc-js';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { RequestHandle } from '../../core/gateway/api.ts';
import type { Caller } from '../access/caller.ts';
import { type OnDefect, unaryHandler } from './unary.ts';

/**
 * Completes a call with an error, or with the message that `response` builds. Omit `response` for
 * an empty message.
 */
type Reply<Output extends DescMessage> = (
  error: EvenkeelError | null,
  response?: () => MessageInitShape<Output>,
) => void;

/** The handle for a request that has nothing to cancel. */
const ANSWERED: RequestHandle = { cancel: () => {} };

/**
 * Builds a unary handler that uses the generated protobuf messages. It bypasses the admission
 * queues, because operators need these calls most when the gateway is full.
 */
export function methodHandler<Input extends DescMessage, Output extends DescMessage>(
  { input, output }: { readonly input: Input; readonly output: Output },
  report: OnDefect,
  start: (
    request: MessageShape<Input>,
    reply: Reply<Output>,
    caller: Caller,
  ) => RequestHandle | null,
  textBytesMax?: number,
): handleUnaryCall<Buffer, Buffer> {
  return unaryHandler(null, report, (bytes, reply, caller) => {
    const answer: Reply<Output> = (error, response) =>
      reply(error, () => encodeMessage(output, response?.()));
    return start(decodeRequest(input, bytes, textBytesMax), answer, caller) ?? ANSWERED;
  });
}

/**
 * Returns a factory for unary handlers written as async functions. Their `signal` is aborted when
 * the caller disconnects or times out.
 */
export function asyncHandlers(report: OnDefect, textBytesMax?: number) {
  return <Input extends DescMessage, Output extends DescMessage>(
    method: { readonly input: Input; readonly output: Output },
    respond: (
      request: MessageShape<Input>,
      caller: Caller,
      signal: AbortSignal,
    ) => Promise<MessageInitShape<Output>>,
  ) => {
    const start = (request: MessageShape<Input>, reply: Reply<Output>, caller: Caller) => {
      const aborter = new AbortController();
      respond(request, caller, aborter.signal).then(
        (response) => reply(null, () => response),
        reply,
      );
      return { cancel: () => aborter.abort() };
    };
    return methodHandler(method, report, start, textBytesMax);
  };
}
