import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createServer } from 'node:net';
import {
  INSPECT_MS_MAX,
  type PortInspection,
  type PortProblem,
} from '../../server/node/process/inspect-server.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { hostAndPort } from '../../server/system/net/host-and-port.ts';
import { type DoctorFinding, fail, ok, orOk, warn } from './finding.ts';

/** Checks that the server's ports are either free or held by this very server. */
export async function portFindings(
  config: ServerConfig,
  local: PortInspection,
): Promise<DoctorFinding[]> {
  const foreign = await foreignHosts(config);
  if (foreign.length > 0) return foreign;
  const { users, peers } = local;
  const probed =
    config.metricsListen === undefined ? null : await fetchReadiness(config.metricsListen);
  if ('topology' in users) {
    const { clusterId, serverId } = users.topology;
    if (clusterId !== config.clusterId || serverId !== config.server) {
      return [taken(`server ${serverId} of cluster ${clusterId} runs at ${config.listen}`)];
    }
    if (typeof probed === 'string' && probed !== 'ok') return [unready(probed)];
    return [ok('ports', `this server runs${probed === 'ok' ? ', and is ready' : ''}`)];
  }
  // A server that is still reading its log answers health probes, but has not opened its other
  // ports.
  if (users.kind === 'closed' && typeof probed === 'string' && probed.includes('opens its log')) {
    return [unready(probed)];
  }
  const used = (field: string, problem: PortProblem | string | null) => {
    if (typeof problem === 'string' || problem === null)
      return [taken(`the port of ${field} is in use`)];
    return problem.kind === 'closed'
      ? []
      : [taken(`the port of ${field} is in use: ${problem.why}`)];
  };
  const findings = [
    ...used('listen', users),
    ...used('peerListen', peers),
    ...(probed === null ? [] : used('metricsListen', probed)),
    ...((await isTaken(config.consoleListen)) ? used('consoleListen', null) : []),
    ...((await isTaken(config.httpListen)) ? used('httpListen', null) : []),
  ];
  return orOk(findings, 'ports', 'this server does not run, and its ports are free');
}

async function isTaken(address: string | undefined): Promise<boolean> {
  if (address === undefined) return false;
  const answer = await fetchReadiness(address);
  return typeof answer === 'string' || answer.kind !== 'closed';
}

function taken(text: string): DoctorFinding {
  return fail(
    'ports',
    text,
    "find the process that uses it ('ss -ltnp'), and stop it or use another port",
  );
}

function unready(text: string): DoctorFinding {
  return warn('ports', `this server runs, but is ${text}`, 'see docs/operate/monitor.md#probes');
}

/**
 * Returns a failure for each listen address whose host is not on this machine. It tests by binding
 * port 0, because a starting server might need the configured port right now.
 */
async function foreignHosts(config: ServerConfig): Promise<DoctorFinding[]> {
  const findings: DoctorFinding[] = [];
  const fields = ['listen', 'peerListen', 'metricsListen', 'consoleListen', 'httpListen'] as const;
  for (const field of fields) {
    const address = config[field];
    if (address === undefined) continue;
    const { host } = hostAndPort(address);
    const server = createServer().listen({ host, port: 0 });
    await once(server, 'listening').catch(({ code }: NodeJS.ErrnoException) => {
      const hint = `use this configuration on its own machine, or set ${field}`;
      findings.push(
        fail('ports', `${field}: ${host} is not an address of this machine (${code})`, hint),
      );
    });
    server.close();
  }
  return findings;
}

/** Returns the status line from `/readyz` at `address`, or the reason why there is none. */
async function fetchReadiness(address: string): Promise<string | PortProblem> {
  const signal = AbortSignal.timeout(INSPECT_MS_MAX);
  const request = get({ ...hostAndPort(address), path: '/readyz', agent: false, signal });
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const [chunk] = (await once(response, 'data', { signal })) as [Buffer];
    const line = /^(ok$|not ready: .*)/m.exec(chunk.toString())?.[0];
    return line ?? { kind: 'wrong', why: `${address} does not serve /readyz` };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { kind: code === 'ECONNREFUSED' ? 'closed' : 'wrong', why: `${address}: ${message}` };
  } finally {
    request.on('error', () => {}).destroy();
  }
}
