import { setTimeout as sleep } from 'node:timers/promises';

const KINDS = ['uncaughtException', 'unhandledRejection'] as const;

/**
 * Collects uncaught exceptions and unhandled rejections, which would end a user's process. The
 * returned function stops collecting, and resolves to their stack traces.
 */
export function collectUncaught(): () => Promise<string[]> {
  const errors: string[] = [];
  const record = (error: Error) => errors.push(String(error?.stack ?? error));
  const others = KINDS.map((kind) => process.rawListeners(kind) as (() => void)[]);
  for (const kind of KINDS) process.removeAllListeners(kind).on(kind, record);
  return async () => {
    // Node reports them one event-loop iteration later.
    await sleep(10);
    KINDS.forEach((kind, i) => {
      process.removeAllListeners(kind);
      for (const listener of others[i]!) process.on(kind, listener);
    });
    return errors;
  };
}
