import { escaped } from './html.ts';
import { type AxisScale, roundCoord } from './scales.ts';

/** The attributes of an SVG element. Those that are undefined are left out. */
type Attributes = Readonly<Record<string, string | number | undefined>>;

/**
 * Renders an SVG element. Numeric attributes are rounded and strings escaped. `content` is raw
 * markup.
 */
export function element(name: string, attributes: Attributes, content = ''): string {
  const pairs = Object.entries(attributes).map(([key, value]) => {
    if (value === undefined) return '';
    return ` ${key}="${typeof value === 'number' ? roundCoord(value) : escaped(value)}"`;
  });
  return `<${name}${pairs.join('')}${content === '' ? '/>' : `>${content}</${name}>`}`;
}

export function svg(
  width: number,
  height: number,
  attributes: Attributes,
  parts: readonly string[],
): string {
  const all = { viewBox: `0 0 ${width} ${height}`, role: 'img', ...attributes };
  return element('svg', all, parts.join('\n'));
}

/** Renders an SVG text element with the CSS class `kind`. `words` is escaped. */
export function text(
  kind: string,
  x: number,
  y: number,
  words: string,
  anchor?: 'start' | 'middle' | 'end',
): string {
  return element('text', { class: kind || undefined, x, y, 'text-anchor': anchor }, escaped(words));
}

export function rect(kind: string, x: number, y: number, width: number, height: number): string {
  return element('rect', { class: kind, x, y, width, height });
}

export function line(kind: string, x1: number, y1: number, x2: number, y2: number): string {
  return element('line', { class: kind, x1, y1, x2, y2 });
}

export function path(kind: string, d: string): string {
  return element('path', { class: kind, d });
}

/** Wraps SVG shapes in a group with a tooltip. */
export function titled(title: string, shapes: string): string {
  return `<g><title>${escaped(title)}</title>${shapes}</g>`;
}

type Label = (value: number) => string;

/**
 * Draws a grid line from `top` to `bottom` at each tick, with its label below. A label to the right
 * of `lastX` ends at its line, so that it stays in the picture.
 */
export function xAxis(
  { at, ticks }: AxisScale,
  label: Label,
  top: number,
  bottom: number,
  lastX = Number.POSITIVE_INFINITY,
): string {
  const drawn = ticks.map((value) => {
    const x = at(value);
    return (
      line('grid', x, top, x, bottom) +
      text('', x, bottom + 14, label(value), x > lastX ? 'end' : 'middle')
    );
  });
  return drawn.join('');
}

/** Draws a grid line from `left` to `right` at each tick, with its label to the left. */
export function yAxis({ at, ticks }: AxisScale, label: Label, left: number, right: number): string {
  const drawn = ticks.map((value) => {
    const y = at(value);
    return line('grid', left, y, right, y) + text('', left - 6, y + 4, label(value), 'end');
  });
  return drawn.join('');
}
