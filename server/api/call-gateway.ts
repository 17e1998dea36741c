import type { RequestHandle } from '../core/gateway/api.ts';

/** Turns a gateway request into a promise, and cancels the request when `signal` is aborted. */
export function callGateway<Result = void>(
  signal: AbortSignal | undefined,
  send: (done: (error: Error | null, result: Result) => void) => RequestHandle,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const cancel = () => handle.cancel();
    const handle = send((error, result) => {
      signal?.removeEventListener('abort', cancel);
      if (error === null) resolve(result);
      else reject(error);
    });
    signal?.addEventListener('abort', cancel);
  });
}
