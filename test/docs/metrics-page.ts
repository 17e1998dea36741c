// Generates docs/reference/metrics.md from the definitions of the servers' and the jobs' metrics.

import { HISTOGRAMS, METRICS } from '../../server/api/metrics/metrics.ts';
import { feedMetrics } from '../../tools/feed/metrics.ts';
import { witnessMetrics } from '../../tools/witness/metrics.ts';
import { table } from './markdown.ts';

export async function metricsPage(): Promise<string> {
  return `<!-- Generated from server/api/metrics/metrics.ts and tools/*/metrics.ts. To update: npx vitest run test/docs/metrics-page.test.ts -u -->

# Metrics

This page lists every metric that servers and jobs offer to Prometheus.
[Monitoring](../operate/monitor.md#prometheus) explains how to scrape them, and has the alerts.

## Servers

A server reports the units of which it holds a replica, unless the row says otherwise. The label
\`log\` is the number of the unit that an audit log belongs to, or 0 for the log of epochs.

${tableOf(serverRows())}

## Feeds

A [feed](../operate/feeds.md) serves these at the address given with \`--metrics-listen\`. The label
\`feed\` is its name.

${tableOf(await feedRows())}

## Witnesses

The job for a [witness](../operate/witnesses.md) serves these in the same way. The label \`witness\` is its URL.

${tableOf(rowsIn((await witnessMetrics({ url: 'example', everyMs: 0, cosignedMs: 0, isRefused: false })).body))}
`;
}

interface Row {
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  readonly help: string;
}

function serverRows(): Row[] {
  return Object.entries({ ...METRICS, ...HISTOGRAMS }).map(([name, metric]) => ({
    type: 'histogram',
    ...metric,
    name,
    labels: 'label' in metric && metric.label !== undefined ? [metric.label] : [],
  }));
}

/** A feed defines its metrics while it writes them, so they are read from a scrape. */
async function feedRows(): Promise<Row[]> {
  const { body } = await feedMetrics('example', {
    clusterId: '',
    isTargetUp: true,
    targetFailures: 0,
    waitingEvents: 0,
    units: [{ unit: 1, events: 0, lagMs: 0 }],
  });
  return rowsIn(body);
}

function rowsIn(body: string): Row[] {
  const metrics = body.matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)\n(.*)$/gm);
  return [...metrics].map(([, name, help, type, sample]) => ({
    name: name!,
    type: type!,
    labels: sample!.match(/\w+(?==")/g) ?? [],
    help: help!,
  }));
}

function tableOf(metrics: readonly Row[]): string {
  const rows = metrics.map(({ name, type, labels, help }) => {
    const quoted = labels.map((label) => `\`${label}\``).join(', ');
    return [`\`${name}\``, type, quoted, help];
  });
  return table(['Metric', 'Type', 'Labels', 'Meaning'], rows);
}
