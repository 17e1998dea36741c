import type { AuditView } from './audit.ts';

/** A log that is not as it should be. */
export interface AuditTrouble {
  readonly log: number;
  /** The time is rounded to whole milliseconds. */
  readonly unsignedMs: number;
  /** An empty text means that the log only lags. */
  readonly error: string;
}

/** By default a checkpoint comes each second, so a log without one for this long has a trouble. */
const LAG_MS = 5_000;
const DIFFERS = `another server has different records: one of the two is wrong, see docs/operate/troubleshoot.md#an-audit-log-differs-or-has-stopped`;

export function troublesOf(logs: readonly AuditView[]): AuditTrouble[] {
  return logs
    .map(({ log, unsignedMs, error, differs }) => ({
      log,
      unsignedMs: Math.round(unsignedMs),
      error: differs ? DIFFERS : error,
    }))
    .filter(({ unsignedMs, error }) => unsignedMs > LAG_MS || error !== '');
}
