import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { TrustedCas, untrustedProblem } from './authorities.ts';
import {
  badCertificate,
  type CertChain,
  type CertPair,
  quoted,
  serverProblem,
} from './certificate.ts';
import { pemOf, readCertificates } from './pem.ts';

/** The `tls.*` fields of the configuration. */
export interface TlsSettings {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly clientCaFile?: string;
  readonly plaintext: 'off' | 'loopback' | 'all';
}

export interface TlsTrust {
  readonly servers: TrustedCas;
  readonly clients: TrustedCas;
}

/**
 * A server's certificate, key and trusted CAs, as loaded from its files. Replaced as a whole when
 * they change.
 */
export interface TlsCredentials {
  readonly pair: CertPair;
  /** The certification path from this server's certificate to its CA. */
  readonly path: CertChain;
  readonly trust: TlsTrust;
  /** The TLS context options for the client port and the peer port. */
  readonly options: Readonly<Record<PortKind, SecureContextOptions>>;
  /** The TLS context for outgoing connections to other servers. */
  readonly context: SecureContext;
}

export type PortKind = 'users' | 'peers';

/** Reads the trusted CAs for servers and for clients. Throws `bad_certificate`. */
export async function readTrust({ caFile, clientCaFile }: TlsSettings): Promise<TlsTrust> {
  const servers = await readAuthorities(caFile);
  const clients = clientCaFile === undefined ? servers : await readAuthorities(clientCaFile);
  return { servers, clients };
}

async function readAuthorities(file: string): Promise<TrustedCas> {
  const certificates = await readCertificates(file);
  const other = certificates.find(({ ca }) => !ca);
  if (other === undefined) return new TrustedCas(certificates);
  throw badCertificate(
    `${file}: ${quoted(other.subject)} is not a CA: put only CAs into this file`,
  );
}

/**
 * Builds a server's TLS credentials. Throws `bad_certificate` unless the certificate has the
 * server's name and is signed by a CA for servers.
 */
export function credentialsOf(
  pair: CertPair,
  trust: TlsTrust,
  { certFile, caFile, certName }: TlsSettings & { readonly certName: string },
): TlsCredentials {
  const refusal = (problem: string) => badCertificate(`${certFile}: the certificate ${problem}`);
  const path = trust.servers.pathOf(pair.chain, Date.now());
  if (path === null) throw refusal(untrustedProblem(pair.chain[0], caFile));
  const problem = serverProblem(pair.chain[0], certName);
  if (problem !== null) throw refusal(problem);
  const peers = {
    ...pemOf(pair),
    ca: trust.servers.pems,
    minVersion: 'TLSv1.3',
    // A resumed session presents no certificate, so it would let in a client whose certificate has
    // expired.
    secureOptions: constants.SSL_OP_NO_TICKET,
  } as const;
  const users = { ...peers, ca: [...new Set([...peers.ca, ...trust.clients.pems])] };
  try {
    return { pair, path, trust, options: { peers, users }, context: createSecureContext(peers) };
  } catch (error) {
    throw refusal(`is refused by OpenSSL (${(error as Error).message}): issue another`);
  }
}
