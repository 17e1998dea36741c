const TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,9}))?)?(Z?)$/;

/**
 * Parses a time in the browser's time zone, or in UTC if it ends in Z, into a ledger timestamp (ns
 * since 1970). It returns the last nanosecond of the given second, or of the last decimal given.
 * Throws RangeError.
 */
export function parseTime(text: string): bigint {
  const [, minute, second = ':00', decimals = '', zone] = TIME.exec(text) ?? [];
  if (minute === undefined) {
    throw new RangeError(
      `“${text}” is not a time. Write it as 2026-01-31T12:00:00, followed by Z for UTC.`,
    );
  }
  const time = new Date(`${minute}${second}${zone}`);
  const ms = time.getTime();
  // Date silently moves 31 February, or an hour that daylight saving skips, to a later time.
  const [day, hour] =
    zone === 'Z' ? [time.getUTCDate(), time.getUTCHours()] : [time.getDate(), time.getHours()];
  if (day !== Number(minute.slice(8, 10)) || hour !== Number(minute.slice(11, 13))) {
    throw new RangeError(`There is no such time as “${text}”.`);
  }
  const ns = BigInt(ms) * 1_000_000n + BigInt(decimals.padEnd(9, '9'));
  // 0 is excluded, because the API reads it as "now".
  if (ns > 0n && ns < 2n ** 63n) return ns;
  throw new RangeError(`“${text}” is not a time between 1970 and 2262.`);
}

/**
 * Returns the first nanosecond of a day such as 2026-01-31, plus `daysLater`, in the browser's time
 * zone. Throws RangeError.
 */
export function parseDayStart(text: string, daysLater = 0): bigint {
  const noon = /^\d{4}-\d\d-\d\d$/.test(text) ? new Date(`${text}T12:00`) : null;
  if (
    noon?.getDate() !== Number(text.slice(8)) ||
    noon.getFullYear() < 1971 ||
    noon.getFullYear() > 2261
  )
    throw new RangeError(`“${text}” is not a day between 1971 and 2261. Write it as 2026-01-31.`);
  return (
    BigInt(new Date(noon.getFullYear(), noon.getMonth(), noon.getDate() + daysLater).getTime()) *
    1_000_000n
  );
}

export function parseDayEnd(text: string): bigint {
  return parseDayStart(text, 1) - 1n;
}
