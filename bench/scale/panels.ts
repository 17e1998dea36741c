import { count } from '../../sim/report/html/format.ts';
import { countScale } from '../../sim/report/html/scales.ts';
import { element, rect, svg, text, xAxis, yAxis } from '../../sim/report/html/svg.ts';

/** One measurement: the value of each figure, by the title of its panel or of the x axis. */
export type Sample = Readonly<Record<string, number>>;

const [WIDTH, HEIGHT, LEFT, TOP, BOTTOM] = [280, 240, 56, 50, 200];
const COLOURS = ['#1f77b4', '#d95f02', '#1b9e77'];
const LEGEND_STEP = 120;
const STYLE = `text { font: 12px sans-serif; fill: #333 } .paper { fill: #fff }
.grid { stroke: #ddd } polyline { fill: none; stroke-width: 2 }`;

/** Returns an SVG file with a panel for each of `figures` against `xName`, and in it a line for each series. */
export function panelsChart(
  series: ReadonlyMap<string, readonly Sample[]>,
  xName: string,
  figures: readonly string[],
): string {
  const maxOf = (name: string): number =>
    Math.max(...[...series.values()].flat().map((sample) => sample[name]!));
  const panels = figures.flatMap((figure, i) => {
    const [left, right] = [i * WIDTH + LEFT, (i + 1) * WIDTH - 14];
    const x = countScale(maxOf(xName), left, right);
    const y = countScale(maxOf(figure), BOTTOM, TOP);
    const lines = [...series.values()].map((samples, line) => {
      const points = samples.map((sample) => `${x.at(sample[xName]!)},${y.at(sample[figure]!)}`);
      return element('polyline', { stroke: COLOURS[line], points: points.join(' ') });
    });
    return [
      text('', left, TOP - 12, figure),
      xAxis(x, count, TOP, BOTTOM),
      yAxis(y, count, left, right),
      text('', (left + right) / 2, HEIGHT - 6, xName, 'middle'),
      ...lines,
    ];
  });
  const legend = [...series.keys()].flatMap((name, line) => {
    const left = LEFT + line * LEGEND_STEP;
    return [
      element('polyline', { stroke: COLOURS[line], points: `${left},12 ${left + 24},12` }),
      text('', left + 30, 16, name),
    ];
  });
  const width = Math.max(figures.length * WIDTH, LEFT + series.size * LEGEND_STEP);
  const attributes = {
    xmlns: 'http://www.w3.org/2000/svg',
    'aria-label': `${figures.join('; ')}, against ${xName}`,
  };
  return svg(width, HEIGHT, attributes, [
    element('style', {}, STYLE),
    rect('paper', 0, 0, width, HEIGHT),
    ...legend,
    ...panels,
  ]);
}
