import { useState } from 'preact/hooks';
import { html, type Markup } from './html.ts';

export interface ChartProps {
  readonly title: string;
  /**
   * The series to draw. Each has a value, or null for a gap, for every entry of `times`. The area
   * under the first is filled.
   */
  readonly lines: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
  readonly times: readonly number[];
  readonly fromMs: number;
  readonly toMs: number;
  /** Time ranges to shade, each with a label. */
  readonly bands?: readonly { readonly fromMs: number; readonly toMs: number; name: string }[];
  readonly timeText: (ms: number) => string;
  readonly valueText: (value: number) => string;
}

/** A line chart over time. The SVG is stretched to fit its box, so all text is HTML outside it. */
export function LineChart(props: ChartProps): Markup {
  const { title, lines, times, fromMs, toMs, bands = [], timeText, valueText } = props;
  const [pointedShare, point] = useState<number | null>(null);
  const present = lines.map(({ values }) => values.filter((value) => value !== null));
  const top = roundAbove(Math.max(0, ...present.flat()));
  const x = (ms: number) => (100 * (ms - fromMs)) / (toMs - fromMs);
  const at = pointedShare === null ? -1 : times.findLastIndex((ms) => x(ms) <= 100 * pointedShare);
  const summary = lines.map(({ name }, i) => {
    const values = present[i]!;
    if (values.length === 0) return `${name}: no values yet`;
    const [least, most] = [Math.min(...values), Math.max(...values)].map(valueText);
    return `${name}: from ${least} to ${most}, last ${valueText(values.at(-1)!)}`;
  });
  const onPointerMove = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    point((clientX - left) / width);
  };
  const legend = lines.map(({ name, values }, i) => {
    const value = values[at] ?? null;
    if (at < 0 && lines.length === 1) return null;
    return html`<span class="key line-${i}">${name} ${value !== null && html`<b>${valueText(value)}</b>`}</span>`;
  });
  const drawn = lines.map(({ values }, i) =>
    segmentsOf(
      values.map((value, k) => (value === null ? null : [x(times[k]!), 100 - (100 * value) / top])),
    ).map((run) => {
      const path = `M${run.map((dot) => dot.map((n) => n.toFixed(2)).join()).join('L')}h0`;
      const area = `${path}V100H${run[0]![0]!.toFixed(2)}Z`;
      return html`<g class="line-${i}">
          ${i === 0 && html`<path class="area" d=${area} />`}<path class="line" d=${path} />
        </g>`;
    }),
  );
  return html`<figure class="card chart">
    <figcaption>
      <h2>${title}</h2>
      <span class="legend" aria-hidden="true">${at >= 0 && html`<span>${timeText(times[at]!)}</span>`}${legend}</span>
    </figcaption>
    <div class="axes" role="img" aria-label=${summary.join('; ')}>
      <div class="y">${[top, top / 2, 0].map((value) => html`<span>${valueText(value)}</span>`)}</div>
      <div class="plot" onPointerMove=${onPointerMove} onPointerLeave=${() => point(null)}>
        ${bands.map((band) => {
          const style = { left: `${x(band.fromMs)}%`, width: `${x(band.toMs) - x(band.fromMs)}%` };
          return html`<div class="band" style=${style}><span>${band.name}</span></div>`;
        })}
        <svg viewBox="0 0 100 100" preserveAspectRatio="none">
          <path class="grid" d="M0 0H100M0 50H100M0 100H100" />
          ${drawn}
          ${at >= 0 && html`<path class="cursor" d="M${x(times[at]!)} 0V100" />`}
        </svg>
      </div>
      <div class="x">${[fromMs, (fromMs + toMs) / 2, toMs].map((ms) => html`<span>${timeText(ms)}</span>`)}</div>
    </div>
  </figure>`;
}

/** Returns the top of the y axis: a round number of at least `value`, whose half is round too. */
function roundAbove(value: number): number {
  const least = Math.max(value, 2);
  const power = 10 ** Math.floor(Math.log10(least));
  return [1, 2, 3, 4, 6, 8, 10].find((step) => step * power >= least)! * power;
}

/** Splits a series at its nulls into unbroken line segments. */
function segmentsOf<Dot>(dots: readonly (Dot | null)[]): Dot[][] {
  const runs: Dot[][] = [[]];
  for (const dot of dots) {
    if (dot === null) runs.push([]);
    else runs.at(-1)!.push(dot);
  }
  return runs.filter((run) => run.length > 0);
}
