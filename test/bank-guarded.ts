import { afterAll } from 'vitest';
import { EvenkeelClient } from '../client/index.ts';
import { until } from '../live/until.ts';
import { AccessLog } from '../proto/evenkeel/v1/access_log_pb.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import type { Role } from '../server/core/access/grant.ts';
import { issueClient } from '../server/system/tls/issue.ts';

/** Starts a server with 2 units and access control enabled, for the tests of one file. */
export async function startGuarded(settings: { httpListen?: string } = {}) {
  const cluster = await GuardedCluster.start(1, settings);
  const clients: EvenkeelClient[] = [];
  afterAll(async () => {
    for (const client of clients) client.close();
    await cluster.remove();
  });
  const clientOf = async (name: string, roles: Role[], limits = {}) => {
    for (const role of roles) await cluster.grant(`cert:${name}`, role, limits);
    const pair = cluster.pki.writePair(name, issueClient(cluster.pki.ca, name));
    const tls = { ...pair, caFile: cluster.pki.caFile };
    clients.push(new EvenkeelClient({ addresses: cluster.addresses, tls }));
    return clients.at(-1)!;
  };
  const root = await clientOf('root', []);
  await until('the newest rules', 60_000, async () => {
    const { units, ruleVersion } = await root.topology();
    return units.every((unit) => unit.ruleVersion === ruleVersion);
  });
  await cluster.grant('cert:auditor', 'auditor');
  const auditor = await cluster.as('cert:auditor');
  /** Gives the calls that a name has begun, from the access log. */
  const callsOf = async (name: string) => {
    const pages: Uint8Array[] = [];
    let pageToken = '';
    do {
      const page = await auditor.call(AccessLog.method.readAccessLog, {
        chain: 'calls',
        pageToken,
      });
      pages.push(page.lines);
      pageToken = page.nextPageToken;
    } while (pageToken !== '');
    return Buffer.concat(pages)
      .toString()
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line) as Record<'who' | 'call' | 'detail' | 'outcome', string>)
      .filter(({ who, outcome }) => who === `cert:${name}` && outcome === 'begun');
  };
  return { cluster, root, clientOf, callsOf };
}
