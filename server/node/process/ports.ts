// The optional ports of a server. Each `open…` function returns null if its port is not configured.

import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { resolver } from '../../../proto/resolver.ts';
import { serveConsole } from '../../api/console/console.ts';
import { type JsonPort, serveJson } from '../../api/http/port.ts';
import { DayBacklog } from '../../api/metrics/day-backlog.ts';
import { isGuarded, notReady, serveEndpoint } from '../../api/metrics/endpoint.ts';
import type { MetricSources } from '../../api/metrics/metrics.ts';
import { scrape } from '../../api/metrics/scrape.ts';
import type { LogLine } from '../../core/log-line.ts';
import { linkProblems } from '../../system/config/checks.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { checkFree } from '../../system/net/bind.ts';
import { startControl } from './control.ts';
import type { ProcessParts } from './parts.ts';
import { metricSourcesOf, topologyOf, workOf } from './status.ts';
import { advanceClock } from './test-clock.ts';
import { baseTopologyOf } from './topology-view.ts';
import { VERSION } from './version.ts';

export interface OpenPort {
  close(): void;
}

const STOPPING = 'the server is stopping';

/** Throws `port_in_use` if the server's peer, client, metrics, console or HTTP port is taken. */
export async function checkPortsFree(config: ServerConfig): Promise<void> {
  const { peerListen, listen, metricsListen, consoleListen, httpListen } = config;
  for (const address of [peerListen, listen, metricsListen, consoleListen, httpListen])
    if (address !== undefined) await checkFree(address);
}

export async function openControl(parts: ProcessParts): Promise<OpenPort | null> {
  const { config, core, links } = parts;
  if (!config.drill || config.controlPort === undefined) return null;
  return startControl(config.controlPort, {
    setLinks: (rules) => {
      const problems = linkProblems(rules, config, core.registry.topology);
      if (problems.length === 0) links.setLinks(rules);
      return problems;
    },
    advanceClock: (command) => advanceClock(parts, command),
    resetLinks: () => links.setLinks(config.links),
    status: () => ({ links: links.links, peers: links.stats(), work: workOf(parts) }),
  });
}

export async function openMetrics(parts: ProcessParts): Promise<OpenPort | null> {
  const { config, tls, log, core, access, services, readiness, members, isStopping } = parts;
  const { metricsListen } = config;
  if (metricsListen === undefined) return null;
  const auth = tls !== null && isGuarded(metricsListen) ? { access, tls, members } : null;
  const backlog = new DayBacklog(access, config.server, services, log);
  const sources = (): MetricSources => ({
    ...metricSourcesOf(parts, topologyOf(parts)),
    backlog: core.registry.group.serving ? backlog.poll() : null,
  });
  const whyNotReady = (): string | null => {
    const reason = isStopping() ? STOPPING : readiness.whyNotReady(performance.now());
    return reason && resolver.explain(reason);
  };
  return serveEndpoint(metricsListen, tls, {
    whyNotReady,
    scrape: async (request) => (isStopping() ? notReady(STOPPING) : scrape(request, auth, sources)),
    onDefect: logDefect(log, 'a scrape or probe'),
  });
}

export async function openConsole(parts: ProcessParts): Promise<OpenPort | null> {
  const { config, tls, log, core, auth, services, audit, calls, members } = parts;
  if (config.consoleListen === undefined) return null;
  return serveConsole(config.consoleListen, {
    config,
    tls,
    members,
    askTopology: (address) => calls.call(address, Cluster.method.getTopology, {}),
    auth,
    services,
    audit,
    accessLog: parts.access.accessLog,
    sources: () => ({
      // The console doesn't show the sizes of the books, so don't measure them.
      ...metricSourcesOf(parts, {
        ...baseTopologyOf(parts, () => 0),
        archive: parts.archiving.status,
      }),
      unitOf: (unit) => core.unit(unit),
      writeTimes: parts.writeTimes.counts,
    }),
    onDefect: logDefect(log, 'the console'),
  });
}

export async function openHttp(parts: ProcessParts): Promise<JsonPort | null> {
  const { config, tls, log, auth, lineage, services, members } = parts;
  if (config.httpListen === undefined) return null;
  return serveJson(config.httpListen, {
    config,
    version: VERSION,
    connRules: tls === null ? null : { tls, members },
    auth,
    lineage,
    services,
    onDefect: logDefect(log, 'an HTTP request'),
  });
}

export function logDefect(log: LogLine, what: string): (error: unknown) => void {
  return (error) => log('error', `${what} failed with an internal error`, { error: String(error) });
}
