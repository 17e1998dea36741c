import { path, rect, text } from '../html/svg.ts';

/**
 * The geometry of a timeline. Text in an SVG shrinks with the picture, so each timeline is drawn
 * twice, and the style sheet shows the drawing that suits the screen.
 */
export interface Frame {
  readonly name: 'wide' | 'narrow';
  readonly width: number;
  /** The x coordinate at which the plots begin. */
  readonly left: number;
  /** The x coordinate at which the plots end. */
  readonly right: number;
  readonly timeTicksMax: number;
}

export const FRAMES: readonly Frame[] = [
  { name: 'wide', width: 1_040, left: 126, right: 1_026, timeTicksMax: 12 },
  { name: 'narrow', width: 356, left: 48, right: 350, timeTicksMax: 5 },
];

/** Estimated width of one character of a label, in SVG units. */
export const CHARACTER = 6.1;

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

const LINE = 15;
const SAMPLE = 18;

/**
 * Renders a chart panel's title and legend from `top` down, and returns the markup and the y
 * coordinate of the plot. The wide layout has the title in the left margin, and the narrow one on
 * its own line.
 */
export function panelHead(
  { title, unit, legend }: Panel,
  frame: Frame,
  top: number,
): { readonly markup: string; readonly plotTop: number } {
  const parts: string[] = [];
  let y = top;
  if (frame.name === 'narrow') {
    y += LINE;
    parts.push(text('panel legend', 0, y, unit === '' ? title : `${title} (${unit})`));
  }
  let x = Number.POSITIVE_INFINITY;
  for (const [shape, kind, words] of legend) {
    const width = SAMPLE + 5 + words.length * CHARACTER;
    if (x + width > frame.width) [x, y] = [frame.left, y + LINE];
    parts.push(
      shape === 'box' ? rect(kind, x, y - 9, SAMPLE, 10) : path(kind, `M${x} ${y - 4}h${SAMPLE}`),
      text('legend', x + SAMPLE + 5, y, words),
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
