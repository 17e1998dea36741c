import type { Transfer } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { timeText } from '../../tools/terminal/show.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';

const NS_PER_SECOND = 1_000_000_000n;
const TIMEOUT_MAX = 0xffff_ffff;
const UNIT_SECONDS: Readonly<Record<string, number>> = {
  s: 1,
  m: 60,
  min: 60,
  h: 3_600,
  d: 86_400,
  w: 604_800,
};
/** A block ends later than `--until` by the time that its request took, and by skew of clocks. */
const LATE_NS_MAX = 300n * NS_PER_SECOND;

export interface EndFlags {
  readonly until?: string;
  readonly for?: string;
}

export interface BlockEnd {
  /** In seconds; 0 means no end. */
  readonly timeout: number;
  readonly untilNs: bigint | null;
}

export function parseEnd({ until, for: duration }: EndFlags, nowMs: number): BlockEnd {
  if (until !== undefined && duration !== undefined) {
    throw new MisuseError('--until and --for exclude each other');
  }
  if (until !== undefined) {
    const untilNs = parseTimestamp('--until', until, 'end');
    const leftNs = untilNs - BigInt(nowMs) * 1_000_000n;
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

/** Counts calendar months in UTC. They end on the last day of a month that lacks today's date. */
function secondsOfMonths(months: number, nowMs: number): number {
  const now = new Date(nowMs);
  const [year, month, date] = [now.getUTCFullYear(), now.getUTCMonth(), now.getUTCDate()];
  const end = Math.min(Date.UTC(year, month + months, date), Date.UTC(year, month + months + 1, 0));
  return (end - Date.UTC(year, month, date)) / 1_000;
}

/** A bare `m` means minutes here, and months in a loan's `--every`. Gives null for other durations. */
export function minutesWarning({ for: duration }: EndFlags, end: bigint | null): string | null {
  if (end === null || !duration?.endsWith('m')) return null;
  return `warning: --for ${duration} means minutes, so the block ends at ${timeText(end)}; write ${duration}in for minutes, or add a block with --for ${duration}o for months`;
}

/** Gives the time at which a block expires, or null if it has no end. */
export function endOf({
  timestamp,
  timeout,
}: Pick<Transfer, 'timestamp' | 'timeout'>): bigint | null {
  return timeout === 0 ? null : timestamp + BigInt(timeout) * NS_PER_SECOND;
}

/** Tells whether a command with this `--until` may have set the block. */
export function isEndOf(block: Pick<Transfer, 'timestamp' | 'timeout'>, untilNs: bigint): boolean {
  const end = endOf(block);
  return end !== null && end > untilNs - LATE_NS_MAX && end < untilNs + LATE_NS_MAX;
}

function checked(option: string, seconds: number): number {
  if (seconds <= TIMEOUT_MAX) return seconds;
  throw new MisuseError(`${option}: more than 136 years; leave it out for a block without an end`);
}
