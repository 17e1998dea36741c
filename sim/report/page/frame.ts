import { path, rect, text } from '../html/svg.ts';

/**
 * The geometry of a timeline. Text in an SVG shrinks with the picture, so each timeline is drawn
 * twice, and the style sheet shows the drawing that suits the screen.
 */
export interface ChartFrame {
  readonly name: 'wide' | 'narrow';
  readonly width: number;
  /** The x coordinate at which the plots begin. */
  readonly left: number;
  /** The x coordinate at which the plots end. */
  readonly right: number;
  readonly timeTicksMax: number;
}

export const FRAMES: readonly ChartFrame[] = [
  { name: 'wide', width: 1_040, left: 126, right: 1_026, timeTicksMax: 12 },
  { name: 'narrow', width: 356, left: 48, right: 350, timeTicksMax: 5 },
];

/** Estimated width of one character of a label, in SVG units. */
export const CHAR_WIDTH = 6.1;

/** One horizontal strip of a report's timeline chart, such as latency or leaders. */
export interface Panel {
  readonly title: string;
  readonly unit: string;
  readonly legend: readonly LegendEntry[];
  readonly height: number;
  /** Returns the plot's SVG markup, with its upper edge at the y coordinate `top`. */
  readonly draw: (top: number) => string;
}

/** One entry of a chart's legend: the sample's shape, its CSS class (`kind`) and the label. */
export type LegendEntry = readonly [shape: 'box' | 'line', kind: string, words: string];

const LINE_HEIGHT = 15;
const SAMPLE_WIDTH = 18;

/**
 * Renders a chart panel's title and legend from `top` down, and returns the markup and the y
 * coordinate of the plot. The wide layout has the title in the left margin, and the narrow one on
 * its own line.
 */
export function panelHead(
  { title, unit, legend }: Panel,
  frame: ChartFrame,
  top: number,
): { readonly markup: string; readonly plotTop: number } {
  const parts: string[] = [];
  let y = top;
  if (frame.name === 'narrow') {
    y += LINE_HEIGHT;
    parts.push(text('panel legend', 0, y, unit === '' ? title : `${title} (${unit})`));
  }
  let x = Number.POSITIVE_INFINITY;
  for (const [shape, kind, words] of legend) {
    const width = SAMPLE_WIDTH + 5 + words.length * CHAR_WIDTH;
    if (x + width > frame.width) [x, y] = [frame.left, y + LINE_HEIGHT];
    parts.push(
      shape === 'box'
        ? rect(kind, x, y - 9, SAMPLE_WIDTH, 10)
        : path(kind, `M${x} ${y - 4}h${SAMPLE_WIDTH}`),
      text('legend', x + SAMPLE_WIDTH + 5, y, words),
    );
    x += width + 12;
  }
  const plotTop = y + 7;
  if (frame.name === 'wide') {
    parts.push(text('panel', 0, plotTop + 11, title));
    if (unit !== '') parts.push(text('', 0, plotTop + 25, unit));
  }
  return { markup: parts.join(''), plotTop };
}
