/** Formats ms since 1970 like `Date.toISOString`. The deterministic core may not use `Date`. */
export function isoTime(ms: number): string {
  let [year, month, day] = [1970, 0, Math.floor(ms / 86_400_000)];
  const leapDay = (): number => Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  for (; day >= 365 + leapDay(); year += 1) day -= 365 + leapDay();
  const lengths = [31, 28 + leapDay(), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  for (; day >= lengths[month]!; month += 1) day -= lengths[month]!;
  const pad = (value: number, digits = 2): string => `${Math.floor(value)}`.padStart(digits, '0');
  const clock = [(ms / 3_600_000) % 24, (ms / 60_000) % 60, (ms / 1_000) % 60].map((one) =>
    pad(one),
  );
  return `${year}-${pad(month + 1)}-${pad(day + 1)}T${clock.join(':')}.${pad(ms % 1_000, 3)}Z`;
}
