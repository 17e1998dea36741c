import { originAt, pathAt } from '../cluster/console-client.ts';
import { type ClusterStatus, isUnreachable, type ServerStatus } from '../cluster/status.ts';
import type { Formatter } from '../text/format.ts';

export interface Alert {
  readonly tone: 'bad' | 'warn';
  readonly text: string;
}

/**
 * Lists the problems that need an operator's attention, worst first. `origins` are the server
 * consoles that this page may call.
 */
export function alertsOf(
  picture: ClusterStatus,
  origins: readonly string[],
  format: Formatter,
  nowMs: number,
): Alert[] {
  const alerts: Alert[] = [];
  const add = (tone: Alert['tone'], text: string) => alerts.push({ tone, text });
  for (const { name, isLost, servers } of picture.zones) {
    if (isLost) add('bad', `Zone ${name} is lost: no other zone can reach it.`);
    else
      for (const { id, state } of servers.filter(isUnreachable))
        add('bad', `Server ${id} is ${state}.`);
  }
  for (const server of picture.servers) {
    const { certificate = null, troubles = [] } = server.figures ?? {};
    if (certificate?.endsSoon) {
      const { endsMs } = certificate;
      const [whose, day] = [`The certificate of server ${server.id}`, format.day(endsMs)];
      if (endsMs < nowMs) add('bad', `${whose} expired on ${day}, so new connections fail.`);
      else add('warn', `${whose} expires in ${format.duration(endsMs - nowMs)}, on ${day}.`);
    }
    for (const trouble of troubles) add('warn', `Server ${server.id}: ${trouble}.`);
    if (server.state === 'heard') add('warn', unseenText(server, origins));
  }
  return alerts.sort((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
}

function unseenText({ id, consoleAddress }: ServerStatus, origins: readonly string[]): string {
  const lacks = `No figures from server ${id}`;
  if (consoleAddress === null) return `${lacks}, which has no console.`;
  return [originAt, pathAt].some((at) => origins.includes(at(origins[0]!, consoleAddress)))
    ? `${lacks}: its console at ${consoleAddress} does not answer this browser.`
    : `${lacks}: reload the page to reach its console at ${consoleAddress}.`;
}
