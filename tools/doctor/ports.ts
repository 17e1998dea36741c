import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createServer } from 'node:net';
import { ANSWER_MS_MAX, type Trouble, type Visit } from '../../server/node/process/visit.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { hostAndPort } from '../../server/system/net/host-and-port.ts';
import { type Finding, fail, ok, orOk, warn } from './finding.ts';

/** Checks that the server's ports are either free or held by this very server. */
export async function portFindings(config: ServerConfig, own: Visit): Promise<Finding[]> {
  const strange = await strangeHosts(config);
  if (strange.length > 0) return strange;
  const { users, peers } = own;
  const probed =
    config.metricsListen === undefined ? null : await askReadiness(config.metricsListen);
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
  const used = (field: string, trouble: Trouble | string | null) => {
    if (typeof trouble === 'string' || trouble === null)
      return [taken(`the port of ${field} is in use`)];
    return trouble.kind === 'closed'
      ? []
      : [taken(`the port of ${field} is in use: ${trouble.why}`)];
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
  const answer = await askReadiness(address);
  return typeof answer === 'string' || answer.kind !== 'closed';
}

function taken(text: string): Finding {
  return fail(
    'ports',
    text,
    "find the process that uses it ('ss -ltnp'), and stop it or use another port",
  );
}

function unready(text: string): Finding {
  return warn('ports', `this server runs, but is ${text}`, 'see docs/operate/monitor.md#probes');
}

/**
 * Returns a failure for each listen address whose host is not on this machine. It tests by binding
 * port 0, because a starting server might need the configured port right now.
 */
async function strangeHosts(config: ServerConfig): Promise<Finding[]> {
  const findings: Finding[] = [];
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
async function askReadiness(address: string): Promise<string | Trouble> {
  const signal = AbortSignal.timeout(ANSWER_MS_MAX);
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
