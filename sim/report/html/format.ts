/**
 * Formats numbers for people. `numberOf` in sim/report/testing/ parses them back, to test that a
 * drill's HTML report agrees with its JSON.
 */

/** Formats a number with thousands separators, as in 1,234.5. */
export function count(value: number | bigint): string {
  const [whole, decimals] = `${value}`.split('.');
  const grouped = whole!.replace(/\B(?=(\d{3})+$)/g, ',');
  return decimals === undefined ? grouped : `${grouped}.${decimals}`;
}

export function percent(share: number): string {
  return `${Number((share * 100).toFixed(4))} %`;
}

export function msText(ms: number): string {
  return `${count(ms)} ms`;
}

/** Formats a duration in a suitable unit, from `0.5 ms` to `24 h 0 min`. */
export function timeText(ms: number): string {
  if (ms < 1_000) return `${round(ms, 1)} ms`;
  if (ms < 120_000) return `${round(ms / 1_000, 2)} s`;
  const minutes = Math.floor(ms / 60_000);
  const seconds = Math.round((ms % 60_000) / 1_000);
  if (minutes < 120) return seconds === 0 ? `${minutes} min` : `${minutes} min ${seconds} s`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

function round(value: number, decimals: number): string {
  return `${Number(value.toFixed(decimals))}`;
}
