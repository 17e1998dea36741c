import type { TimeSeries } from './series.ts';

/**
 * Browser script that shows the values at the pointer's position below each timeline. The page is
 * complete without it.
 */
export const HOVER = `
for (const svg of document.querySelectorAll('figure[data-series] svg')) {
  const figure = svg.closest('figure'), cursor = svg.querySelector('.cursor'), out = figure.querySelector('.readout');
  const { from, to, left, right } = svg.dataset, series = JSON.parse(figure.dataset.series);
  svg.addEventListener('pointermove', (event) => {
    const x = ((event.clientX - svg.getBoundingClientRect().left) / svg.clientWidth) * svg.viewBox.baseVal.width;
    if (x < left || x > right) return;
    const ms = +from + ((x - left) / (right - left)) * (to - from);
    const row = series.rows[Math.floor((ms - from) / series.bucketMs)];
    cursor.setAttribute('x1', x), cursor.setAttribute('x2', x), cursor.setAttribute('visibility', 'visible');
    out.textContent = (ms / 1000).toFixed(2) + ' s' + (row ? ': ' + series.names.map((name, i) => name + ' ' + (row[i] ?? '-')).join(', ') : '');
  });
  svg.addEventListener('pointerleave', () => { cursor.setAttribute('visibility', 'hidden'); out.textContent = ''; });
}`;

/**
 * Returns a timeline's series as JSON for the hover script. The caller must escape it for an HTML
 * attribute.
 */
export function hoverData(series: TimeSeries): string {
  const columns = {
    'offered/s': series.offered,
    'answered/s': series.served,
    'p50 ms': series.p50Ms,
    'p99 ms': series.p99Ms,
    'errors/s': series.errors,
    'in flight': series.open,
  };
  const short = (value: number) => (Number.isFinite(value) ? Math.round(value * 10) / 10 : null);
  const rows = Array.from(series.offered, (_, i) =>
    Object.values(columns).map((column) => short(column[i]!)),
  );
  return JSON.stringify({ bucketMs: series.bucketMs, names: Object.keys(columns), rows });
}
