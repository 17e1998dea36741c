import type { Transfer } from '../../client/index.ts';
import { NS_PER_MS, NS_PER_SECOND } from '../../proto/time.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseTimestamp, timeText } from '../../tools/terminal/time.ts';

const TIMEOUT_MAX = 0xffff_ffff;
const UNIT_SECONDS: Readonly<Record<string, number>> = {
  s: 1,
  m: 60,
  min: 60,
  h: 3_600,
  d: 86_400,
  w: 604_800,
};
/**
 * Tolerance between `--until` and the actual expiry of an account block (freeze). They differ by
 * the request's latency and by clock skew, because the block is sent with a relative timeout.
 */
const TOLERANCE_NS = 300n * NS_PER_SECOND;

export interface EndFlags {
  readonly until?: string;
  readonly for?: string;
}

export interface BlockEnd {
  /** Duration of the account block (freeze), in seconds. 0 means that it never expires. */
  readonly timeout: number;
  /** The time given by `--until`, or null without that option. */
  readonly untilNs: bigint | null;
}

export function parseEnd({ until, for: duration }: EndFlags, nowMs: number): BlockEnd {
  if (until !== undefined && duration !== undefined) {
    throw new MisuseError('--until and --for exclude each other');
  }
  if (until !== undefined) {
    const untilNs = parseTimestamp('--until', until, 'end');
    const leftNs = untilNs - BigInt(nowMs) * NS_PER_MS;
    if (leftNs <= 0n) throw new MisuseError(`--until: '${until}' is in the past`);
    return { timeout: checked('--until', Number(leftNs / NS_PER_SECOND) + 1), untilNs };
  }
  if (duration === undefined) return { timeout: 0, untilNs: null };
  const [, count, unit] = /^([1-9]\d*)(s|m|min|h|d|w|mo)$/.exec(duration) ?? [];
  if (count === undefined) {
    throw new MisuseError(
      `--for takes a time such as 90s, 30min, 48h, 180d, 2w or 6mo, got '${duration}'`,
    );
  }
  const seconds =
    unit === 'mo' ? secondsOfMonths(Number(count), nowMs) : Number(count) * UNIT_SECONDS[unit!]!;
  return { timeout: checked('--for', seconds), untilNs: null };
}

/**
 * Returns the seconds from now until `months` calendar months later, in UTC. If that month is too
 * short for today's date, its last day is used.
 */
function secondsOfMonths(months: number, nowMs: number): number {
  const now = new Date(nowMs);
  const [year, month, date] = [now.getUTCFullYear(), now.getUTCMonth(), now.getUTCDate()];
  const end = Math.min(Date.UTC(year, month + months, date), Date.UTC(year, month + months + 1, 0));
  return (end - Date.UTC(year, month, date)) / 1_000;
}

/**
 * Returns a warning if `--for` ends in a bare `m`, which means minutes here but months in a loan's
 * `--every`. Otherwise null.
 */
export function minutesWarning({ for: duration }: EndFlags, end: bigint | null): string | null {
  if (end === null || !duration?.endsWith('m')) return null;
  return `warning: --for ${duration} means minutes, so the block ends at ${timeText(end)}; write ${duration}in for minutes, or add a block with --for ${duration}o for months`;
}

/** Returns when an account block (freeze) expires, in nanoseconds since 1970, or null for never. */
export function blockEndOf({
  timestamp,
  timeout,
}: Pick<Transfer, 'timestamp' | 'timeout'>): bigint | null {
  return timeout === 0 ? null : timestamp + BigInt(timeout) * NS_PER_SECOND;
}

/**
 * Whether an existing account block (freeze) expires within 5 minutes of `untilNs`, so that an
 * earlier attempt with the same `--until` may have created it.
 */
export function endsNear(block: Pick<Transfer, 'timestamp' | 'timeout'>, untilNs: bigint): boolean {
  const end = blockEndOf(block);
  return end !== null && end > untilNs - TOLERANCE_NS && end < untilNs + TOLERANCE_NS;
}

function checked(option: string, seconds: number): number {
  if (seconds <= TIMEOUT_MAX) return seconds;
  throw new MisuseError(`${option}: more than 136 years; leave it out for a block without an end`);
}
