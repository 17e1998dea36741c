import { expect, it } from 'vitest';
import { countScale, logScale, timeScale } from './scales.ts';
import { element, text, titled } from './svg.ts';

it('escapes words and attributes, and rounds coordinates', () => {
  expect(text('', 1 / 3, 2, 'a < b')).toBe('<text x="0.3" y="2">a &lt; b</text>');
  expect(element('g', { id: '"><' })).toBe('<g id="&quot;&gt;&lt;"/>');
  expect(titled('a & b', '<g/>')).toBe('<g><title>a &amp; b</title><g/></g>');
});

it('ends a scale of counts at a round number, also without any count', () => {
  const { at, ticks } = countScale(700, 90, 0);
  expect(ticks).toEqual([0, 250, 500, 750]);
  expect([0, 250, 9_000].map(at)).toEqual([90, 60, 0]);
  expect(countScale(0, 90, 0).ticks).toEqual([0, 1]);
});

it('gives a logarithmic scale whole decades, and puts 0 on its edge', () => {
  const { at, ticks } = logScale(3, 1_000, 0, 300);
  expect(ticks).toEqual([1, 10, 100, 1_000]);
  expect([0, 10, 1_000].map(at)).toEqual([0, 100, 300]);
});

it('labels times in the unit that suits their range', () => {
  const labels = (fromMs: number, toMs: number): string[] => {
    const { ticks, label } = timeScale(fromMs, toMs, 0, 100);
    return ticks.map(label).slice(0, 2);
  };
  expect(labels(1_050, 2_000)).toEqual(['1.1 s', '1.2 s']);
  expect(labels(0, 86_400_000)).toEqual(['0:00 h', '2:00 h']);
});
