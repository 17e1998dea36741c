/** Names of the checks of `evenkeel doctor`. Scripts depend on them, so they must not change. */
export type DoctorCheck =
  | 'configuration'
  | 'certificates'
  | 'names'
  | 'files'
  | 'tokens'
  | 'disk'
  | 'conversion'
  | 'disk_growth'
  | 'repair_space'
  | 'memory'
  | 'new_replica'
  | 'encryption'
  | 'open_files'
  | 'ports'
  | 'exposure'
  | 'bank'
  | 'servers'
  | 'versions'
  | 'clocks';

/** The result of one check: one line of the report of `evenkeel doctor`. */
export interface DoctorFinding {
  readonly check: DoctorCheck;
  /**
   * Severity. `fail` means that the server would not start, would not work in the cluster, or would
   * expose its secrets.
   */
  readonly status: 'ok' | 'warn' | 'fail';
  readonly message: string;
  /** Advice on how to fix the problem. Present unless `status` is `ok`. */
  readonly hint?: string;
  /**
   * For `disk_growth` and `memory`: days until the resource is exhausted, or null if no growth is
   * known.
   */
  readonly days?: number | null;
  /** For `new_replica` and `conversion`: the estimated duration of that operation. */
  readonly seconds?: number;
}

export function ok(check: DoctorCheck, message: string): DoctorFinding {
  return { check, status: 'ok', message };
}

export function warn(check: DoctorCheck, message: string, hint: string): DoctorFinding {
  return { check, status: 'warn', message, hint };
}

export function fail(check: DoctorCheck, message: string, hint: string): DoctorFinding {
  return { check, status: 'fail', message, hint };
}

/** Returns `findings`, or a single `ok` with `message` if there are none. */
export function orOk(
  findings: DoctorFinding[],
  check: DoctorCheck,
  message: string,
): DoctorFinding[] {
  return findings.length > 0 ? findings : [ok(check, message)];
}

/** Returns an error's message without its leading error code. */
export function bareMessage(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(
    /^[a-z]+(_[a-z]+)+: /,
    '',
  );
}
