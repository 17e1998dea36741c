import { EvenkeelError } from '../../core/error.ts';
import { addressesOf, isLoopback } from '../../system/config/checks.ts';
import type { ServerConfig } from '../../system/config/config.ts';

/** The security settings that each server reports before rights are first changed or enforced. */
export interface AccessReadiness {
  readonly serverId: number;
  readonly speaksPlaintextBeyondLoopback: boolean;
  readonly administrators: string[];
}

export function readinessOf(config: ServerConfig): AccessReadiness {
  const { server, tls, access } = config;
  const isExposed = addressesOf(config).some(
    ({ field, address }) => field !== 'metricsListen' && !isLoopback(address),
  );
  return {
    serverId: server,
    speaksPlaintextBeyondLoopback: tls === undefined ? isExposed : tls.plaintext === 'all',
    administrators: access.administrators,
  };
}

/**
 * Awaits the security settings that server `id` was asked for. Rejects with `servers_not_ready` if
 * the call fails, or another server answers at its address.
 */
export async function replyFrom(
  id: number,
  reply: Promise<AccessReadiness>,
): Promise<AccessReadiness> {
  const readiness = await reply.catch((error: Error) => {
    throw notReady(`server ${id} doesn't answer (${error.message}): start it, or remove it`);
  });
  if (readiness.serverId === id) return readiness;
  throw notReady(
    `server ${readiness.serverId} answers at the address of server ${id}: give each server its own address`,
  );
}

/**
 * Throws `servers_not_ready` if some server's settings would let callers bypass rights, or could
 * lock everybody out.
 */
export function assertReady(servers: readonly AccessReadiness[]): void {
  const reasons = servers.flatMap(({ serverId, speaksPlaintextBeyondLoopback, administrators }) => [
    ...(speaksPlaintextBeyondLoopback
      ? [
          `server ${serverId} speaks plaintext beyond loopback: set tls, with plaintext off or loopback`,
        ]
      : []),
    ...(administrators.length === 0
      ? [`server ${serverId} names no administrator: set access.administrators`]
      : []),
  ]);
  if (reasons.length > 0) throw notReady(reasons.join('; '));
}

function notReady(text: string): EvenkeelError {
  return new EvenkeelError('servers_not_ready', `servers_not_ready: ${text}`);
}
