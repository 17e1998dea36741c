import { EXIT_FAILED, InterruptedError } from './exit.ts';

/**
 * Runs `work`, which must clean up after itself, with a signal that Ctrl-C and SIGTERM abort with
 * an `InterruptedError`. That error then replaces any failure of the work, because Ctrl-C also
 * reaches child processes, whose death says nothing about the ledger.
 *
 * Neither signal ends the process directly, even if repeated, because npm forwards Ctrl-C and so it
 * may arrive twice.
 */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interrupted = new AbortController();
  const interrupt = (name: NodeJS.Signals) => interrupted.abort(new InterruptedError(name));
  process.on('SIGINT', interrupt);
  process.on('SIGTERM', interrupt);
  try {
    const result = await work(interrupted.signal);
    if (process.exitCode === EXIT_FAILED) interrupted.signal.throwIfAborted();
    return result;
  } catch (error) {
    interrupted.signal.throwIfAborted();
    throw error;
  } finally {
    process.off('SIGINT', interrupt);
    process.off('SIGTERM', interrupt);
  }
}
