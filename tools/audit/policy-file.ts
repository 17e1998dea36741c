import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { GrpcStatus } from '../../client/connection/call-end.ts';
import type { ClusterServer } from '../../client/index.ts';
import { cosignerName } from '../../server/audit/signing/keys.ts';
import type { ServerKeys } from '../../server/audit/signing/signatures.ts';
import { writeAtomicText } from '../../server/system/files/atomic-file.ts';
import type { CallError } from '../cluster/user-calls.ts';
import { FailedError } from '../terminal/exit.ts';

const WITNESS = /^witness ([^/\s]+)\/(\S+) (\S+)$/gm;
const HEADER = `# Whose signatures make a checkpoint of this cluster's audit log valid: that of the log, and those of servers in two zones.
# As C2SP's tlog-policy. Give it to auditors by a way of its own, not with what they are to check.
`;

/**
 * Number of zones whose servers must respond before a policy is built, unless the cluster has
 * fewer. It matches the policy's signing quorum. As many zones must agree on the key of a server
 * that does not respond.
 */
const ZONES_MIN = 2;

type Member = Pick<ClusterServer, 'id' | 'zone' | 'address'>;

export interface ClusterPolicy {
  readonly policy: string;
  /**
   * Servers whose keys could not be obtained. The policy omits them, so their signatures don't
   * count.
   */
  readonly missingServerIds: readonly number[];
  /** A warning for each server that did not respond. */
  readonly notes: readonly string[];
}

/**
 * Formats the policy file (C2SP tlog-policy) with which auditors verify the cluster's checkpoints.
 * Witnesses in the `previous` policy text are kept, unless `servers` has their current key.
 */
export function policyText(servers: readonly ServerKeys[], previous: string): string {
  const witnesses = new Map<string, { readonly zone: string; readonly key: string }>();
  for (const [, zone, server, key] of previous.matchAll(WITNESS)) {
    witnesses.set(`${zone}/${server}`, { zone: zone!, key: key! });
  }
  for (const { zone, serverId, cosignerKey } of servers) {
    witnesses.set(`${zone}/server-${serverId}`, { zone, key: cosignerKey });
  }
  const names = [...witnesses.keys()].sort();
  const zones = [...new Set(names.map((name) => witnesses.get(name)!.zone))];
  const logs = new Set(servers.flatMap(({ logKeys }) => logKeys));
  // A key is retired as soon as one server says so, and the smallest size counts.
  const retired = Map.groupBy(
    servers.flatMap(({ retiredKeys }) => retiredKeys),
    ({ key }) => key,
  );
  const lineOf = (key: string): string => {
    const sizes = retired.get(key)?.map(({ lastSize }) => Number(lastSize));
    // As a comment, it makes other readers of this format distrust the key altogether.
    return sizes === undefined ? `log ${key}` : `# retired ${key} ${Math.min(...sizes)}`;
  };
  const lines = [
    ...[...logs].map(lineOf),
    ...names.map((name) => `witness ${name} ${witnesses.get(name)!.key}`),
    ...zones.map((zone) => {
      const members = names.filter((name) => witnesses.get(name)!.zone === zone);
      return `group zone/${zone} any ${members.join(' ')}`;
    }),
    `group zones ${Math.min(2, zones.length)} ${zones.map((zone) => `zone/${zone}`).join(' ')}`,
    'quorum zones',
  ];
  return `${HEADER}${lines.join('\n')}\n`;
}

/** Creates or updates the audit policy file with these servers' keys. */
export function writePolicy(file: string, servers: readonly ServerKeys[]): void {
  const previous = existsSync(file) ? readFileSync(file, 'utf8') : '';
  writeAtomicText(dirname(file), basename(file), policyText(servers, previous));
}

/**
 * Asks every server for its public keys, and builds the policy with which auditors verify the
 * cluster's checkpoints. Throws unless servers of 2 zones respond (1 in a cluster of one zone).
 * Each server's zone is taken from `servers` (the cluster registry), not from its response.
 * Otherwise servers of one zone could claim different zones, and count as two witnesses.
 */
export async function fetchPolicy(
  servers: readonly Member[],
  getKeys: (address: string) => Promise<ServerKeys>,
): Promise<ClusterPolicy> {
  const results = await Promise.allSettled(servers.map(({ address }) => getKeys(address)));
  const keys: ServerKeys[] = [];
  const absent: (Member & { readonly why: string })[] = [];
  for (const [i, result] of results.entries()) {
    const server = servers[i]!;
    const { id, zone, address } = server;
    if (result.status === 'fulfilled') keys.push({ ...result.value, serverId: id, zone });
    else {
      const cause = result.reason as CallError;
      if (cause.code === GrpcStatus.permissionDenied)
        throw new FailedError(cause.message, { cause });
      const why = `server ${id} at ${address} did not report its key: ${cause.message}`;
      absent.push({ ...server, why });
    }
  }
  // With fewer zones the policy would let one zone sign alone.
  if (zonesOf(keys) < Math.min(ZONES_MIN, zonesOf(servers))) {
    throw new FailedError(absent.map(({ why }) => why).join('\n'), {
      code: 'unavailable',
      hint: 'a policy needs the answers of servers in two zones',
    });
  }
  const other = keys.find(({ logKeys }) => logKeys.join() !== keys[0]!.logKeys.join());
  // All responses must agree, or a single server could put a log key of its own into the policy.
  if (other !== undefined) {
    const text = `server ${other.serverId} reports different audit log keys from server ${keys[0]!.serverId}: all servers need the same secret file`;
    throw new FailedError(text);
  }
  const witnesses = [...keys];
  const missingServerIds: number[] = [];
  const notes = absent.map(({ id, zone, why }) => {
    const cosignerKey = rememberedKey(keys, id, zone);
    if (cosignerKey === null) {
      missingServerIds.push(id);
      return `${why}; its key is missing from the policy, so its signatures will be refused: print the policy again when the server is back`;
    }
    witnesses.push({ ...keys[0]!, serverId: id, zone, cosignerKey });
    return `${why}; the policy has the key that the other servers remember`;
  });
  const remarks = missingServerIds.map(
    (id) => `# Server ${id} was down, and its key is missing.\n`,
  );
  return { policy: `${policyText(witnesses, '')}${remarks.join('')}`, missingServerIds, notes };
}

/**
 * Returns the cosigning key of a server that is down, as the other servers remember it. Returns
 * null unless servers of 2 zones remember it and none remembers a different key.
 */
function rememberedKey(keys: readonly ServerKeys[], id: number, zone: string): string | null {
  const memories = keys.flatMap((server) => {
    const name = cosignerName(server.clusterId, zone, id);
    const key = server.otherCosignerKeys?.find((one) => one.startsWith(`${name}+`));
    return key === undefined ? [] : { key, zone: server.zone };
  });
  const isAgreed = memories.every(({ key }) => key === memories[0]!.key);
  return isAgreed && zonesOf(memories) >= ZONES_MIN ? memories[0]!.key : null;
}

function zonesOf(servers: readonly { readonly zone: string }[]): number {
  return new Set(servers.map(({ zone }) => zone)).size;
}
