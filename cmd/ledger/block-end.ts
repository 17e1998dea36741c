import type { Transfer } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseTimestamp } from '../../tools/terminal/time.ts';

const NS_PER_SECOND = 1_000_000_000n;
const TIMEOUT_MAX = 0xffff_ffff;
const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };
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
  const [, count, unit] = /^([1-9]\d*)([smhd])$/.exec(duration) ?? [];
  if (count === undefined) {
    throw new MisuseError(`--for takes a time such as 90s, 30m, 48h or 180d, got '${duration}'`);
  }
  return { timeout: checked('--for', Number(count) * UNIT_SECONDS[unit!]!), untilNs: null };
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
