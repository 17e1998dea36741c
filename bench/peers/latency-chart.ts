import { count } from '../../sim/report/html/format.ts';
import { logScale } from '../../sim/report/html/scales.ts';
import { element, svg, text, titled, xAxis, yAxis } from '../../sim/report/html/svg.ts';
import type { SystemResults } from './report.ts';
import { figure } from './tables.ts';

export const LATENCY_STYLE = `
.latency polyline { fill: none; stroke: currentColor; stroke-width: 2 }
.latency .p99 polyline { stroke-width: 1; stroke-dasharray: 4 3 }
.latency circle, svg .latency text { fill: currentColor }`;

const WIDTH = 1_060;
const LEFT = 70;
const RIGHT = WIDTH - 220;
const TOP = 12;
const BOTTOM = 300;
const LINE_HEIGHT = 18;
/** Line colour of each system. The first is Evenkeel's. */
const COLOURS = ['var(--line-a)', 'var(--line-b)', '#d9a441', '#5a9e6f', '#9a6fb0', 'var(--quiet)'];

/**
 * Returns an HTML figure that plots each system's open-loop latency against the offered rate. A
 * line ends at the last rate with which its system kept up.
 */
export function latencyChart(systems: readonly SystemResults[]): string {
  const pointsOf = ({ openLoops }: SystemResults) =>
    openLoops
      .flatMap(({ perSecond, latencyMs }) => (latencyMs ? [{ perSecond, ...latencyMs }] : []))
      .sort((a, b) => a.perSecond - b.perSecond);
  const all = systems.flatMap(pointsOf);
  if (all.length === 0) return '';
  const rates = all.map(({ perSecond }) => perSecond);
  const times = all.flatMap(({ p50, p99 }) => [p50, p99]);
  const x = logScale(Math.min(...rates), Math.max(...rates), LEFT, RIGHT);
  const y = logScale(Math.min(...times), Math.max(...times), BOTTOM, TOP);
  const lineOf = (system: SystemResults, quantile: 'p50' | 'p99'): string => {
    const coords = pointsOf(system).map((point) => ({
      cx: x.at(point.perSecond),
      cy: y.at(point[quantile]),
      title: `${system.name}, ${quantile}: ${figure(point[quantile])} ms`,
    }));
    const points = coords.map(({ cx, cy }) => `${cx},${cy}`).join(' ');
    const dots = coords.map(({ title, ...at }) =>
      titled(title, element('circle', { ...at, r: 3 })),
    );
    return element('g', { class: quantile }, element('polyline', { points }) + dots.join(''));
  };
  const lines = systems.map((system, i) => {
    const name = text('', RIGHT + 24, TOP + 8 + i * LINE_HEIGHT, system.name);
    const look = { class: 'latency', color: COLOURS[i % COLOURS.length] };
    return element('g', look, lineOf(system, 'p50') + lineOf(system, 'p99') + name);
  });
  const axes = [
    xAxis(x, (rate) => `${count(rate)} a second`, TOP, BOTTOM),
    yAxis(y, (ms) => `${figure(ms)} ms`, LEFT, RIGHT),
  ];
  const label = { 'aria-label': 'Latency against rate. The tables hold the figures.' };
  return `<figure><figcaption>p50 (solid) and p99 (dashed) of single transfers; less is better</figcaption>
${svg(WIDTH, BOTTOM + 22, label, [...axes, ...lines])}</figure>`;
}
