import { hash } from 'node:crypto';
import type { ServerConfig } from '../../system/config/config.ts';
import { issuersOf } from '../../system/config/issuers.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';

/** A setting that all servers should agree on. Mirrors `SecuritySetting` in cluster.proto. */
export interface SecuritySetting {
  /** The setting's path in the configuration. */
  readonly name: string;
  /** 32 bits of the SHA-256 of its value. They show a difference, and fit into a metric. */
  readonly digest: number;
}

/**
 * Returns this server's security settings, for comparison with the other servers'. The paths of files may differ,
 * so CA files count by their content, and token keys not at all. `auditKeys` identifies the keys of the audit secret file.
 */
export function securitySettingsOf(
  { clusterId, access, archive, audit }: ServerConfig,
  tls: ServerTls | null,
  auditKeys: string,
): SecuritySetting[] {
  const trust = tls?.credentials.trust;
  const issuers = issuersOf(access).map((issuer) => {
    const fields = Object.keys(issuer).filter((field) => !field.endsWith('File'));
    return JSON.stringify(issuer, fields.sort());
  });
  const values: Record<string, readonly string[]> = {
    'access.administrators': access.administrators,
    'access.tokenIssuer': issuers,
    'archive.logArchivers': archive.logArchivers,
    'archive.minimumDays': [`${archive.minimumDays}`],
    'audit.secretFile': audit.enabled ? [auditKeys] : [],
    'tls.plaintext': [tls?.plaintext ?? 'no TLS'],
    'tls.caFile': trust?.servers.pems ?? [],
    'tls.clientCaFile': trust?.clients.pems ?? [],
  };
  return Object.entries(values).map(([name, value]) => {
    const text = JSON.stringify([clusterId, ...value.toSorted()]);
    return { name, digest: hash('sha256', text, 'buffer').readUInt32BE(0) };
  });
}
