import type { Topology } from '../../client/index.ts';
import { timeText } from '../../server/system/tls/certificate.ts';
import { endingSoon } from '../../server/system/tls/expiry.ts';

type Server = Pick<Topology, 'serverId' | 'tls'>;

/** Returns a message for each server whose TLS certificate has expired. */
export function expiryProblems(servers: readonly Server[], nowMs = Date.now()): string[] {
  return servers.flatMap(({ serverId, tls }) => {
    if (tls === undefined || tls.expiresAtMs >= nowMs) return [];
    return `server ${serverId}: its certificate expired at ${timeText(tls.expiresAtMs)}, so new connections fail: install a new certificate`;
  });
}

/**
 * Returns warnings about TLS that don't break anything yet: a certificate about to expire, unusable
 * certificate files, or plaintext accepted from everybody.
 */
export function tlsWarnings(servers: readonly Server[], nowMs = Date.now()): string[] {
  return servers.flatMap(({ serverId, tls }) => {
    if (tls === undefined) return [];
    const { expiresAtMs, filesProblem, plaintext } = tls;
    const notes: string[] = [];
    const endMs = endingSoon(tls, nowMs);
    if (expiresAtMs >= nowMs && endMs !== null) {
      const whose = endMs === (tls.chain?.[0]?.untilMs ?? endMs) ? 'its certificate' : 'its CA';
      notes.push(`${whose} expires at ${timeText(endMs)}: install a new one`);
    }
    if (filesProblem !== '') notes.push(`it keeps its previous certificate: ${filesProblem}`);
    if (plaintext === 'all')
      notes.push(
        'it accepts plaintext from everybody: set tls.plaintext to off once all servers and clients use TLS',
      );
    return notes.map((note) => `server ${serverId}: ${note}`);
  });
}
