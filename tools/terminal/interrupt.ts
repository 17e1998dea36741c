import { EXIT_FAILED, InterruptedError } from './exit.ts';

/**
 * Runs work that must clean up after itself. Ctrl-C and SIGTERM abort its signal with the error to
 * end with. That error takes the place of any failure of the work from then on: Ctrl-C reaches the
 * work's child processes too, and their end says nothing of the ledger.
 *
 * Neither ends the process by itself, because one Ctrl-C may arrive twice: npm passes it on too.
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
