import type { Command } from 'commander';
import { GrpcStatus } from '../../client/connection/call-end.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import { policyText } from '../../live/audit/policy-file.ts';
import { type CallError, UserCalls } from '../../live/cluster/user-calls.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { cosignerName } from '../../server/audit/signing/keys.ts';
import type { ServerKeys } from '../../server/audit/signing/signatures.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';

interface Member {
  readonly id: number;
  readonly zone: string;
  readonly address: string;
}

export interface Policy {
  readonly policy: string;
  /** The policy lacks these servers, so their signatures count for nothing under it. */
  readonly missingServerIds: readonly number[];
  /** Tells of each server that has not answered. */
  readonly notes: readonly string[];
}

/** A checkpoint needs servers of this many zones, and so does a key that its server can't tell. */
const ZONES_MIN = 2;

export function register(audit: Command): void {
  withConnection(audit.command('policy')).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => print(client, flags)),
  );
}

async function print(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const { servers } = await client.topology();
  const calls = new AuditCalls(new UserCalls(credentialsOf(flags)));
  try {
    const { notes, ...result } = await policyOf(servers, (address) => calls.keys(address));
    for (const note of notes) console.error(note);
    process.stdout.write(flags.json === true ? `${toJson(result)}\n` : result.policy);
  } finally {
    calls.close();
  }
}

/**
 * Zones come from the registry. Servers of one zone could otherwise claim different ones, and count
 * as two witnesses.
 */
export async function policyOf(
  servers: readonly Member[],
  ask: (address: string) => Promise<ServerKeys>,
): Promise<Policy> {
  const answers = await Promise.allSettled(servers.map(({ address }) => ask(address)));
  const told: ServerKeys[] = [];
  const absent: (Member & { readonly why: string })[] = [];
  for (const [i, answer] of answers.entries()) {
    const server = servers[i]!;
    const { id, zone, address } = server;
    if (answer.status === 'fulfilled') told.push({ ...answer.value, serverId: id, zone });
    else {
      const cause = answer.reason as CallError;
      if (cause.code === GrpcStatus.permissionDenied)
        throw new FailedError(cause.message, { cause });
      const why = `server ${id} at ${address} does not tell its key: ${cause.message}`;
      absent.push({ ...server, why });
    }
  }
  // With fewer zones the policy would let one zone sign alone.
  if (zonesOf(told) < Math.min(ZONES_MIN, zonesOf(servers))) {
    throw new FailedError(absent.map(({ why }) => why).join('\n'), {
      code: 'unavailable',
      hint: 'a policy needs the answers of servers in two zones',
    });
  }
  const other = told.find(({ logKeys }) => logKeys.join() !== told[0]!.logKeys.join());
  // A single server could name a key of its own.
  if (other !== undefined) {
    const text = `server ${other.serverId} does not name the same keys of the logs as server ${told[0]!.serverId}: all need the same secret file`;
    throw new FailedError(text);
  }
  const witnesses = [...told];
  const missingServerIds: number[] = [];
  const notes = absent.map(({ id, zone, why }) => {
    const cosignerKey = rememberedKey(told, id, zone);
    if (cosignerKey === null) {
      missingServerIds.push(id);
      return `${why}; the policy lacks it, and refuses what it has signed: print it again when the server is back`;
    }
    witnesses.push({ ...told[0]!, serverId: id, zone, cosignerKey });
    return `${why}; the policy has the key that the other servers remember`;
  });
  const lacks = missingServerIds.map((id) => `# Server ${id} was down, and its key is missing.\n`);
  return { policy: `${policyText(witnesses, '')}${lacks.join('')}`, missingServerIds, notes };
}

/** Gives the key of a server if servers of two zones remember it, and none remembers another. */
function rememberedKey(told: readonly ServerKeys[], id: number, zone: string): string | null {
  const memories = told.flatMap((server) => {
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
