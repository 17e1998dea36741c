import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { metricsPage } from './metrics-page.ts';

const read = (path: string) => readFileSync(new URL(`../../docs/${path}`, import.meta.url), 'utf8');

it('docs/reference/metrics.md says what the definitions of the metrics say', async () => {
  await expect(await metricsPage()).toMatchFileSnapshot('../../docs/reference/metrics.md');
});

it('each alert links to its own section of docs/operate/alerts.md, which has no other', () => {
  const rules = read('prometheus-rules.yml');
  const defined = rules.match(/(?<=alert: Evenkeel)\w+/g)!;
  expect(rules.match(/(?<=runbook_url: ).*/g)).toEqual(
    defined.map((name) => `docs/operate/alerts.md#${name.toLowerCase()}`),
  );
  expect(
    read('operate/alerts.md')
      .match(/(?<=^### ).*/gm)!
      .sort(),
  ).toEqual(defined.sort());
});
