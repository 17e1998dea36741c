export interface DrillCheck {
  readonly check: string;
  readonly bound: string;
  readonly measured: string;
  readonly pass: boolean;
}

/**
 * The result of one run of a failure drill. A number is null if the run has no value for it, such
 * as a recovery that never happened.
 */
export interface DrillReport {
  readonly drill: string;
  readonly seed: number;
  readonly mode: string;
  readonly topology: string;
  readonly passed: boolean;
  /** Whether the run checked only safety, and no bounds on availability. */
  readonly isSafetyOnly: boolean;
  readonly checks: readonly DrillCheck[];
  readonly transfersPerSecond: number | null;
  readonly availability: number | null;
  readonly acknowledged: number | null;
  readonly lost: number | null;
  readonly recoveryMs: number | null;
  readonly longestGapMs: number | null;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /**
   * What the drill expects to happen, in words. Only HTML reports have it, so it is null for JSON.
   */
  readonly hypothesis: string | null;
  /**
   * The run's throughput and latency over time. Only HTML reports have it, so it is null for JSON.
   */
  readonly timeline: DrillTimeline | null;
}

export interface DrillTimeline {
  readonly stepMs: number;
  readonly series: ReadonlyMap<string, readonly (number | null)[]>;
}

export const FILE_BYTES_MAX = 32 << 20;
const RUNS_MAX = 1_000;
const CHECKS_MAX = 1_000;
const STEPS_MAX = 10_000;

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"' };

/**
 * Parses a drill's results: the HTML page of `--report`, or the lines of `--json`. HTML is searched
 * as text and never parsed as markup, so nothing in the file can run. Throws RangeError.
 */
export function drillReportsOf(text: string): DrillReport[] {
  if (text.startsWith('{"format":"evenkeel run')) {
    throw new RangeError("This is the record of a run. 'evenkeel drill report' makes its report.");
  }
  try {
    const line = between(text, '<pre id="json"><code>', '<');
    if (line === null) return runsOf(text);
    const series = between(text, '<figure data-series="', '"');
    const hypothesis = between(text, '<blockquote>', '<');
    return [
      {
        ...reportOf(parseStrict(line)),
        hypothesis,
        timeline: series === null ? null : timelineOf(parseStrict(series)),
      },
    ];
  } catch (cause) {
    const why =
      cause instanceof SyntaxError ? 'it contains no report in JSON' : (cause as Error).message;
    throw new RangeError(
      `This is not a drill's report: ${why}. Choose a file written with --report or --json.`,
      {
        cause,
      },
    );
  }
}

function runsOf(text: string): DrillReport[] {
  // Each run's object begins at the start of a line, even if a tool such as jq has pretty-printed
  // it.
  const runs = list(text.trim().split(/\n(?=\{)/), 'runs', RUNS_MAX);
  return runs.map((run) => reportOf(parseStrict(run as string)));
}

/**
 * Parses JSON, and throws if an object has a duplicate key, which `JSON.parse` would silently drop.
 * It compares the number of keys parsed with the number of colons outside strings.
 */
function parseStrict(json: string): unknown {
  // Starts at -1, because the reviver is also called for the root value.
  let keys = -1;
  const value: unknown = JSON.parse(json, function (this: unknown, _, one: unknown) {
    if (!Array.isArray(this)) keys += 1;
    return one;
  });
  const colons = json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[^":]+/g, '').length;
  if (colons > keys) throw new Error('it gives a key twice in one object');
  return value;
}

function between(text: string, start: string, end: string): string | null {
  const from = text.indexOf(start) + start.length;
  if (from < start.length) return null;
  return text
    .slice(from, text.indexOf(end, from))
    .replace(/&(amp|lt|gt|quot);/g, (_, name: string) => ENTITIES[name]!);
}

function reportOf(value: unknown): DrillReport {
  const run = fields(value, 'a run');
  const latency = fields(run.latency_ms, 'latency_ms');
  return {
    drill: text(run, 'drill'),
    seed: numberOrNull(run.seed, 'seed') ?? 0,
    mode: text(run, 'mode'),
    topology: text(run, 'topology'),
    passed: text(run, 'verdict') === 'pass',
    isSafetyOnly: run.safety_only === true,
    checks: list(run.checks, 'checks', CHECKS_MAX).map((one) => {
      const check = fields(one, 'a check');
      const [name, bound, measured] = [
        text(check, 'check'),
        text(check, 'bound'),
        text(check, 'measured'),
      ];
      return { check: name, bound, measured, pass: check.pass === true };
    }),
    transfersPerSecond: numberOrNull(run.transfers_per_second, 'transfers_per_second'),
    availability: numberOrNull(run.availability, 'availability'),
    acknowledged: numberOrNull(run.acknowledged, 'acknowledged'),
    lost: numberOrNull(run.acknowledged_lost, 'acknowledged_lost'),
    recoveryMs: numberOrNull(run.rto_ms, 'rto_ms'),
    longestGapMs: numberOrNull(run.longest_gap_ms, 'longest_gap_ms'),
    p50Ms: numberOrNull(latency.p50, 'p50'),
    p99Ms: numberOrNull(latency.p99, 'p99'),
    hypothesis: null,
    timeline: null,
  };
}

function timelineOf(value: unknown): DrillTimeline {
  const { bucketMs, names, rows } = fields(value, 'the timeline');
  const steps = list(rows, 'steps', STEPS_MAX).map((row) => list(row, 'values of a step', 100));
  const stepMs = numberOrNull(bucketMs, 'bucketMs') ?? 0;
  if (stepMs <= 0 || steps.length === 0) throw new Error('its timeline is empty');
  const series = list(names, 'names', 100).map(
    (name, i) =>
      [String(name), steps.map((step) => numberOrNull(step[i], 'a value of a step'))] as const,
  );
  return { stepMs, series: new Map(series) };
}

function fields(value: unknown, what: string): Record<string, unknown> {
  if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  throw new Error(`${what} is not an object`);
}

function list(value: unknown, what: string, lengthMax: number): unknown[] {
  if (Array.isArray(value) && value.length <= lengthMax) return value;
  throw new Error(`its ${what} are not a list of up to ${lengthMax}`);
}

function text(of: Record<string, unknown>, name: string): string {
  const value = of[name];
  if (typeof value === 'string') return value;
  throw new Error(`${name} is not a text`);
}

function numberOrNull(value: unknown, name: string): number | null {
  if (value === null || (typeof value === 'number' && Number.isFinite(value))) return value;
  throw new Error(`${name} is not a number`);
}
