import { NS_PER_MS, NS_PER_SECOND } from '../../proto/time.ts';
import { MisuseError } from './exit.ts';

const TIMESTAMP_MAX = 2n ** 63n - 1n;

/**
 * Smallest bare number that is accepted as a timestamp in ns. Seconds, milliseconds and dates
 * without hyphens are all far below it, so they can't be mistaken for one.
 */
const YEAR_2000_NS = 946_684_800n * NS_PER_SECOND;
const TIME =
  /^(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d(?::?\d\d)?))?$/;
const DAY_WITHOUT_HYPHENS = /^(\d{4})(\d\d)(\d\d)$/;
const FORM =
  'write a day such as 2026-01-31, a time such as 2026-01-31T12:00:00Z or 2026-01-31T20:00:00+08:00, or nanoseconds since 1970';

/** The range of nanoseconds that a typed time denotes, such as a whole day or minute. */
interface TimeRange {
  readonly startNs: bigint;
  readonly lengthNs: bigint;
}

/**
 * Parses a typed time into ns since 1970. The text denotes a range according to its precision: a
 * UTC day, a minute, a second, or its last decimal. `edge` selects the range's first or last
 * nanosecond.
 */
export function parseTimestamp(
  what: string,
  text: string,
  edge: 'start' | 'end' = 'start',
): bigint {
  const range = isDay(text)
    ? rangeOf(text.replace(DAY_WITHOUT_HYPHENS, '$1-$2-$3'))
    : rangeOf(text);
  if (range === null)
    throw new MisuseError(`${what}: '${text}' is not a time: ${hintOf(text)}${FORM}`);
  const ns = edge === 'start' ? range.startNs : range.startNs + range.lengthNs - 1n;
  if (ns >= 1n && ns <= TIMESTAMP_MAX) return ns;
  throw new MisuseError(`${what}: '${text}' is not between 1970 and 2262`);
}

/** Whether `text` is 8 digits, which are read as a date in the ISO 8601 basic format (YYYYMMDD). */
export function isDay(text: string): boolean {
  return DAY_WITHOUT_HYPHENS.test(text);
}

function rangeOf(text: string): TimeRange | null {
  if (/^\d+$/.test(text)) {
    const ns = BigInt(text);
    return ns < YEAR_2000_NS ? null : { startNs: ns, lengthNs: 1n };
  }
  const parts = TIME.exec(text);
  if (parts === null) return null;
  const [, day, minute, second, decimals, offset] = parts;
  const whole = `${day}T${minute ?? '00:00'}:${second ?? '00'}`;
  const ms = Date.parse(`${whole}Z`);
  // Date.parse turns 31 February into 3 March, so check that the time round-trips.
  if (Number.isNaN(ms) || new Date(ms).toISOString() !== `${whole}.000Z`) return null;
  const aheadS = offsetSeconds(offset ?? 'Z');
  if (aheadS === null) return null;
  const startNs =
    BigInt(ms) * NS_PER_MS -
    BigInt(aheadS) * NS_PER_SECOND +
    BigInt((decimals ?? '').padEnd(9, '0'));
  if (decimals !== undefined) return { startNs, lengthNs: 10n ** BigInt(9 - decimals.length) };
  const lengthS = second !== undefined ? 1n : minute !== undefined ? 60n : 86_400n;
  return { startNs, lengthNs: lengthS * NS_PER_SECOND };
}

/** Parses a UTC offset such as +08:00 into seconds. Returns null if it is out of range. */
function offsetSeconds(offset: string): number | null {
  if (offset === 'Z') return 0;
  const hours = Number(offset.slice(1, 3));
  const minutes = Number(offset.slice(3).replace(':', ''));
  if (hours > 14 || minutes > 59) return null;
  return (offset.startsWith('-') ? -1 : 1) * (hours * 3_600 + minutes * 60);
}

/**
 * Returns a hint for an error message if a number looks like seconds, milliseconds or microseconds
 * since 1970, otherwise ''.
 */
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

/**
 * Formats a timestamp as ISO 8601 with nanoseconds, because the transfers of a batch share their
 * millisecond. The text can be used to query for the transfer.
 */
export function timeText(timestampNs: bigint): string {
  const second = new Date(Number(timestampNs / NS_PER_SECOND) * 1_000).toISOString().slice(0, 19);
  return `${second}.${(timestampNs % NS_PER_SECOND).toString().padStart(9, '0')}Z`;
}
