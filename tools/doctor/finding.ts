/** Scripts compare with these names, so they never change. */
export type Check =
  | 'configuration'
  | 'certificates'
  | 'names'
  | 'files'
  | 'tokens'
  | 'disk'
  | 'conversion'
  | 'disk_growth'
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

/** A finding is one line of the report. */
export interface Finding {
  readonly check: Check;
  /** With `fail` the server would not start, not do its part, or give its secrets away. */
  readonly status: 'ok' | 'warn' | 'fail';
  readonly message: string;
  /** Says what to do. Every finding but `ok` has one. */
  readonly hint?: string;
  /** `disk_growth` and `memory` have the days left, which are null if no growth is known. */
  readonly days?: number | null;
  /** `new_replica` and `conversion` have the time that one would take. */
  readonly seconds?: number;
}

export function ok(check: Check, message: string): Finding {
  return { check, status: 'ok', message };
}

export function warn(check: Check, message: string, hint: string): Finding {
  return { check, status: 'warn', message, hint };
}

export function fail(check: Check, message: string, hint: string): Finding {
  return { check, status: 'fail', message, hint };
}

/** Gives the findings, or a single `ok` if there are none. */
export function orOk(findings: Finding[], check: Check, message: string): Finding[] {
  return findings.length > 0 ? findings : [ok(check, message)];
}

/** Gives the text of an error without the code that it begins with. */
export function reasonOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(
    /^[a-z]+(_[a-z]+)+: /,
    '',
  );
}
