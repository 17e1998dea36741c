import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { Command } from './command.ts';
import { type Defer, tempFolder } from './defer.ts';

export const HAS_PROMETHEUS = spawnSync('prometheus', ['--version']).status === 0;
export const RULES = readFileSync(
  new URL('../../../docs/prometheus-rules.yml', import.meta.url),
  'utf8',
);

export interface Target {
  readonly address: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface Prometheus {
  /** Replaces the targets. */
  scrape(targets: readonly Target[]): void;
  /** Returns the sorted names, without `Evenkeel`, of the alerts that are firing, or also pending. */
  alerts(state?: 'firing' | 'firing|pending'): Promise<string[]>;
  /** Returns the labels of each series that an expression gives now. */
  query(expression: string): Promise<Record<string, string>[]>;
  /** Returns the errors of the rules' last evaluation. */
  ruleErrors(): Promise<string[]>;
}

/**
 * The shipped rules with seconds in place of minutes, hours and days. The thresholds are unchanged.
 * So is the range of a baseline, or a fault would soon count as usual, and its alert end without a cure.
 */
function shortened(rules: string): string {
  const seconds = (unit: string) => ({ m: 6, h: 10, d: 20 })[unit];
  return rules
    .replace(/interval: \d+s/, 'interval: 1s')
    .replace(/for: \d+[smhd]/g, 'for: 2s')
    .replace(
      /(?<!quantile_over_time\(0\.5, \w+)\[\d+([mhd])\]/g,
      (_, unit) => `[${seconds(unit)}s]`,
    )
    .replace(/offset \d+([mhd])/g, (_, unit) => `offset ${seconds(unit)}s`);
}

/** Starts Prometheus on loopback. It scrapes, and evaluates the shortened rules, every second. */
export async function startPrometheus(defer: Defer): Promise<Prometheus> {
  const folder = tempFolder(defer);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const scrape = (targets: readonly Target[]): void => {
    const groups = targets.map(({ address, labels }) => ({ targets: [address], labels }));
    writeFileSync(join(folder, 'new'), JSON.stringify(groups));
    renameSync(join(folder, 'new'), join(folder, 'targets.json'));
  };
  scrape([]);
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'evenkeel', file_sd_configs: [{ files: ['targets.json'] }] }],
  };
  writeFileSync(join(folder, 'rules.yml'), shortened(RULES));
  writeFileSync(join(folder, 'config.yml'), JSON.stringify(config));
  const args = [
    '--config.file=config.yml',
    '--storage.tsdb.path=data',
    `--web.listen-address=${address}`,
  ];
  await new Command(defer, args, {}, folder, ['prometheus']).says(
    'stderr',
    /ready to receive/,
    60_000,
  );
  const get = async (path: string) =>
    ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { data: Answer }).data;
  const query = async (expression: string) =>
    (await get(`query?query=${encodeURIComponent(expression)}`)).result.map(({ metric }) => metric);
  return {
    scrape,
    query,
    alerts: async (state = 'firing') => {
      const series = await query(`count by (alertname) (ALERTS{alertstate=~"${state}"})`);
      return series.map(({ alertname }) => alertname!.replace('Evenkeel', '')).sort();
    },
    ruleErrors: async () =>
      (await get('rules')).groups.flatMap(({ rules }) =>
        rules.flatMap((one) => one.lastError ?? []),
      ),
  };
}

interface Answer {
  readonly result: readonly { readonly metric: Record<string, string> }[];
  readonly groups: readonly { readonly rules: readonly { readonly lastError?: string }[] }[];
}

export interface ScrapeRelay {
  readonly address: string;
  /** Changes each real scrape on its way to Prometheus. If it throws, the scrape fails. */
  alter: (text: string) => string;
}

/** Starts a relay between Prometheus and the metrics port at `target`. */
export async function startRelay(defer: Defer, target: string): Promise<ScrapeRelay> {
  const server = createServer((_, response) => {
    fetch(`http://${target}/metrics`, { signal: AbortSignal.timeout(1_000) })
      .then(async (real) => {
        const text = relay.alter(await real.text());
        response.writeHead(real.status, { 'content-type': 'text/plain' }).end(text);
      })
      .catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  defer(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const relay: ScrapeRelay = { address: `127.0.0.1:${port}`, alter: (text) => text };
  return relay;
}
