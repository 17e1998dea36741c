import type { CredentialFlags } from './credentials.ts';

/** The flags of a command that contacts a cluster, which `withServers` adds. */
export interface ServersFlags extends CredentialFlags {
  readonly servers?: string;
  readonly json?: true;
}
