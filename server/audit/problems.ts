import type { AuditView } from './audit.ts';

/** An audit log that has an error, or whose signed checkpoint is overdue. */
export interface AuditProblem {
  readonly log: number;
  /** How long the log has had leaves that no signed checkpoint covers, in whole milliseconds. */
  readonly unsignedMs: number;
  /** The error's text, or '' if the log only lags. */
  readonly error: string;
}

/**
 * How long a log may have unsigned leaves before that is reported as a problem. By default there is
 * a checkpoint every second.
 */
const LAG_MS = 5_000;
const DIFFERS = `another server has different records: one of the two is wrong, see docs/operate/troubleshoot.md#an-audit-log-differs-or-has-stopped`;

export function auditProblems(logs: readonly AuditView[]): AuditProblem[] {
  return logs
    .map(({ log, unsignedMs, error, differs }) => ({
      log,
      unsignedMs: Math.round(unsignedMs),
      error: differs ? DIFFERS : error,
    }))
    .filter(({ unsignedMs, error }) => unsignedMs > LAG_MS || error !== '');
}
