import { EvenkeelError } from '../error.ts';

/**
 * The failures of the write-ahead log:
 * - `log_rotten`: data that was durable is corrupt. At startup the log keeps the intact prefix
 *   (`Log.corruption`), and throws only if the server's votes are unknown. If it is found later,
 *   the process must restart.
 * - `log_foreign`: the log is intact, but belongs to another server.
 * - `log_failed`: an earlier write or sync failed. The disk's content is unknown, so the process
 *   must stop.
 */
export type LogErrorCode = 'log_rotten' | 'log_foreign' | 'log_failed';

export class LogError extends EvenkeelError {
  constructor(code: LogErrorCode, message: string, options?: { cause?: unknown }) {
    super(code, `${code}: ${message}`, options);
    this.name = 'LogError';
  }
}

export function corruptLog(
  segment: string,
  offset: number,
  what: string,
  cause?: unknown,
): LogError {
  const message = `${segment} at byte ${offset}: ${what}`;
  return new LogError('log_rotten', message, { cause });
}

/** Asserts an invariant of the log. A failure is a bug, never a disk fault. */
export function check(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(`log: ${what}`);
}
