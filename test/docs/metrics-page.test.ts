import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { metricsPage } from './metrics-page.ts';

const read = (path: string) => readFileSync(new URL(`../../docs/${path}`, import.meta.url), 'utf8');

it('docs/reference/metrics.md says what the definitions of the metrics say', async () => {
  await expect(await metricsPage()).toMatchFileSnapshot('../../docs/reference/metrics.md');
});

it('docs/operate/monitor.md has a row for each alert, and for no other', () => {
  const defined = read('prometheus-rules.yml').match(/(?<=alert: Evenkeel)\w+/g)!;
  const firstCells = read('operate/monitor.md').match(/^\| `[A-Z].*? \|/gm)!;
  expect(firstCells.join().match(/\w+/g)!.sort()).toEqual(defined.sort());
});
