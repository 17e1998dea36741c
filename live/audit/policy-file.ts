import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { ServerKeys } from '../../server/audit/signing/signatures.ts';
import { writeWholeText } from '../../server/system/files/whole-file.ts';

const WITNESS = /^witness ([^/\s]+)\/(\S+) (\S+)$/gm;
const HEAD = `# Whose signatures make a checkpoint of this cluster's audit log valid: that of the log, and those of servers in two zones.
# As C2SP's tlog-policy. Give it to auditors by a way of its own, not with what they are to check.
`;

/**
 * Writes the policy of a cluster out by what its servers say of their keys. Witnesses of the
 * `former` policy that have not answered stay.
 */
export function policyText(servers: readonly ServerKeys[], former: string): string {
  const witnesses = new Map<string, { readonly zone: string; readonly key: string }>();
  for (const [, zone, server, key] of former.matchAll(WITNESS)) {
    witnesses.set(`${zone}/${server}`, { zone: zone!, key: key! });
  }
  for (const { zone, serverId, cosignerKey } of servers) {
    witnesses.set(`${zone}/server-${serverId}`, { zone, key: cosignerKey });
  }
  const names = [...witnesses.keys()].sort();
  const zones = [...new Set(names.map((name) => witnesses.get(name)!.zone))];
  const logs = new Set(servers.flatMap(({ logKeys }) => logKeys));
  const lines = [
    ...[...logs].map((key) => `log ${key}`),
    ...names.map((name) => `witness ${name} ${witnesses.get(name)!.key}`),
    ...zones.map((zone) => {
      const members = names.filter((name) => witnesses.get(name)!.zone === zone);
      return `group zone/${zone} any ${members.join(' ')}`;
    }),
    `group zones ${Math.min(2, zones.length)} ${zones.map((zone) => `zone/${zone}`).join(' ')}`,
    'quorum zones',
  ];
  return `${HEAD}${lines.join('\n')}\n`;
}

export function writePolicy(file: string, servers: readonly ServerKeys[]): void {
  const former = existsSync(file) ? readFileSync(file, 'utf8') : '';
  writeWholeText(dirname(file), basename(file), policyText(servers, former));
}
