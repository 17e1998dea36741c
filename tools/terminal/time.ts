import { MisuseError } from './exit.ts';

const TIMESTAMP_MAX = 2n ** 63n - 1n;
const NS_PER_SECOND = 1_000_000_000n;

/**
 * No smaller number is accepted as nanoseconds: seconds, milliseconds and days without hyphens are
 * all far below it.
 */
const YEAR_2000_NS = 946_684_800n * NS_PER_SECOND;
const TIME =
  /^(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d(?::?\d\d)?))?$/;
const DAY_WITHOUT_HYPHENS = /^(\d{4})(\d\d)(\d\d)$/;
const FORM =
  'write a day such as 2026-01-31, a time such as 2026-01-31T12:00:00Z or 2026-01-31T20:00:00+08:00, or nanoseconds since 1970';

/** The nanoseconds that a text stands for, from the first to the last. */
interface Span {
  readonly startNs: bigint;
  readonly lengthNs: bigint;
}

/**
 * Reads any time that a person types. It means a span: a day in UTC, a minute, a second, or the
 * length of its last decimal. `edge` chooses the first or the last nanosecond of the span.
 */
export function parseTimestamp(
  what: string,
  text: string,
  edge: 'start' | 'end' = 'start',
): bigint {
  const span = isDay(text) ? spanOf(text.replace(DAY_WITHOUT_HYPHENS, '$1-$2-$3')) : spanOf(text);
  if (span === null)
    throw new MisuseError(`${what}: '${text}' is not a time: ${hintOf(text)}${FORM}`);
  const ns = edge === 'start' ? span.startNs : span.startNs + span.lengthNs - 1n;
  if (ns >= 1n && ns <= TIMESTAMP_MAX) return ns;
  throw new MisuseError(`${what}: '${text}' is not between 1970 and 2262`);
}

/** Eight digits are a day in the basic form of ISO 8601. */
export function isDay(text: string): boolean {
  return DAY_WITHOUT_HYPHENS.test(text);
}

function spanOf(text: string): Span | null {
  if (/^\d+$/.test(text)) {
    const ns = BigInt(text);
    return ns < YEAR_2000_NS ? null : { startNs: ns, lengthNs: 1n };
  }
  const parts = TIME.exec(text);
  if (parts === null) return null;
  const [, day, minute, second, decimals, offset] = parts;
  const whole = `${day}T${minute ?? '00:00'}:${second ?? '00'}`;
  const ms = Date.parse(`${whole}Z`);
  // Date.parse turns 31 February into 3 March, so a time must give the same text again.
  if (Number.isNaN(ms) || new Date(ms).toISOString() !== `${whole}.000Z`) return null;
  const aheadS = offsetSeconds(offset ?? 'Z');
  if (aheadS === null) return null;
  const startNs =
    BigInt(ms) * 1_000_000n -
    BigInt(aheadS) * NS_PER_SECOND +
    BigInt((decimals ?? '').padEnd(9, '0'));
  if (decimals !== undefined) return { startNs, lengthNs: 10n ** BigInt(9 - decimals.length) };
  const lengthS = second !== undefined ? 1n : minute !== undefined ? 60n : 86_400n;
  return { startNs, lengthNs: lengthS * NS_PER_SECOND };
}

/** Gives how far a clock is ahead of UTC. Gives null for an offset that no place on earth has. */
function offsetSeconds(offset: string): number | null {
  if (offset === 'Z') return 0;
  const hours = Number(offset.slice(1, 3));
  const minutes = Number(offset.slice(3).replace(':', ''));
  if (hours > 14 || minutes > 59) return null;
  return (offset.startsWith('-') ? -1 : 1) * (hours * 3_600 + minutes * 60);
}

/** Guesses the unit of a number that can't be nanoseconds. */
function hintOf(text: string): string {
  if (!/^\d{10}(\d{3}){0,2}$/.test(text)) return '';
  const ms = Number(text.slice(0, 10)) * 1_000;
  return `as ${UNIT_BY_DIGITS[text.length]} since 1970 it would be ${new Date(ms).toISOString().slice(0, 19)}Z; `;
}

const UNIT_BY_DIGITS: Readonly<Record<number, string>> = {
  10: 'seconds',
  13: 'milliseconds',
  16: 'microseconds',
};

export interface TimeFlags {
  readonly from?: string;
  readonly to?: string;
}

export function timesOf({ from, to }: TimeFlags): { from?: bigint; to?: bigint } {
  return {
    ...(from === undefined ? {} : { from: parseTimestamp('--from', from) }),
    ...(to === undefined ? {} : { to: parseTimestamp('--to', to, 'end') }),
  };
}
