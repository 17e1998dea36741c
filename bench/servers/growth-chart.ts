import { countScale, linear } from '../../sim/report/html/scales.ts';
import { element, rect, svg, text, xAxis, yAxis } from '../../sim/report/html/svg.ts';

export interface Curve {
  readonly name: string;
  readonly colour: string;
  readonly isDashed: boolean;
  /**
   * The upper bound on throughput for each cluster size, as a multiple of the bound for one unit on
   * three servers.
   */
  readonly points: readonly { readonly servers: number; readonly bound: number }[];
}

const [WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM] = [760, 320, 50, 470, 44, 290];
const LINE_HEIGHT = 22;
const TITLE = "Bound on the rate from the busiest thread's CPU time, as a multiple of one unit's";
const STYLE = `text { font: 13px sans-serif; fill: #333 } .paper { fill: #fff }
.grid { stroke: #ddd } polyline { fill: none; stroke-width: 2 }`;

/** Returns an SVG file that plots the throughput bound against the number of servers. */
export function growthChart(curves: readonly Curve[]): string {
  const all = curves.flatMap(({ points }) => points);
  const ticks = [...new Set(all.map(({ servers }) => servers))];
  const x = { at: linear(Math.min(...ticks), Math.max(...ticks), LEFT, RIGHT), ticks };
  const y = countScale(Math.max(...all.map(({ bound }) => bound)), BOTTOM, TOP);
  const lines = curves.flatMap(({ name, colour, isDashed, points }, i) => {
    const look = { stroke: colour, 'stroke-dasharray': isDashed ? '5 4' : undefined };
    const coords = points.map(({ servers, bound }) => `${x.at(servers)},${y.at(bound)}`);
    const row = TOP + 8 + i * LINE_HEIGHT;
    return [
      element('polyline', { ...look, points: coords.join(' ') }),
      element('polyline', { ...look, points: `${RIGHT + 20},${row} ${RIGHT + 48},${row}` }),
      text('', RIGHT + 56, row + 4, name),
    ];
  });
  return svg(WIDTH, HEIGHT, { xmlns: 'http://www.w3.org/2000/svg', 'aria-label': TITLE }, [
    element('style', {}, STYLE),
    rect('paper', 0, 0, WIDTH, HEIGHT),
    text('', LEFT, TOP - 20, TITLE),
    xAxis(x, (servers) => `${servers} servers`, TOP, BOTTOM),
    yAxis(y, (bound) => `${bound}×`, LEFT, RIGHT),
    ...lines,
  ]);
}
