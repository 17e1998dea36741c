import { isIPv6, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { TlsTrust } from '../tls/credentials.ts';
import type { ClientCertificate } from '../tls/expiring-clients.ts';
import { PeerCertificate } from '../tls/peer-certificate.ts';
import type { ServerTls } from '../tls/server-tls.ts';

/** What the transport knows about the caller at the other end of a client connection. */
export interface ConnectionInfo {
  /** The caller's host:port. */
  readonly address: string;
  readonly isLoopback: boolean;
  readonly isEncrypted: boolean;
  /**
   * The SHA-256 of the client's certificate in base64url, if it presented one. A token may be bound
   * to it.
   */
  readonly thumbprint?: string;
  /**
   * Returns the identity that the connection proves now. Cheap enough for every call. The result
   * changes when a client's certificate expires, its CA is no longer trusted, or the cluster's
   * members change.
   */
  proof(): PeerIdentity;
}

/** The identity that a connection's certificate proves, or why the connection is refused. */
export type PeerIdentity =
  /** The caller uses plaintext where that is allowed, or TLS without a certificate. */
  | { readonly kind: 'none' }
  | { readonly kind: 'client'; readonly name: string }
  /**
   * The caller is a cluster member: its certificate is signed by a CA in `tls.caFile`, and has that
   * member's `certName`.
   */
  | { readonly kind: 'server'; readonly id: number }
  | {
      readonly kind: 'refused';
      /** One line that says what is wrong and what to do. */
      readonly why: string;
      /**
       * Set if the certificate was valid when the connection began. The caller may have a newer one
       * by now, so it is told to reconnect instead of being refused for good.
       */
      readonly hasLapsed?: true;
    };

export interface NamedMember {
  readonly id: number;
  readonly certName: string;
}

/** What a server with TLS needs to identify callers: its trusted CAs and the cluster's members. */
export interface ConnectionRules {
  readonly tls: ServerTls;
  /** Returns the cluster's servers. The array is the same object until they change. */
  members(): readonly NamedMember[];
}

const NONE: PeerIdentity = { kind: 'none' };

/** Describes a new connection. `rules` is null on a server without TLS. */
export function connectionInfoOf(socket: Socket, rules: ConnectionRules | null): ConnectionInfo {
  const host = hostOf(socket);
  const isLoopback = host === '::1' || host.startsWith('127.');
  const isEncrypted = socket instanceof TLSSocket;
  const conn = { address: addressOf(socket), isLoopback, isEncrypted };
  if (rules === null) return { ...conn, proof: () => NONE };
  const shown = isEncrypted ? PeerCertificate.of(socket) : null;
  if (shown !== null) {
    return { ...conn, thumbprint: shown.thumbprint, proof: certificateProof(shown, rules) };
  }
  const proof = isEncrypted ? NONE : plaintextProof(rules.tls, isLoopback);
  return { ...conn, proof: () => proof };
}

/** Returns the host:port of the socket's remote end. */
export function addressOf(socket: Socket): string {
  const host = hostOf(socket);
  return `${isIPv6(host) ? `[${host}]` : host}:${socket.remotePort ?? 0}`;
}

/**
 * Returns the remote IP address, without the `::ffff:` prefix that a dual-stack port adds to IPv4
 * addresses.
 */
function hostOf({ remoteAddress = 'unknown' }: Socket): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
}

function plaintextProof({ plaintext }: ServerTls, isLoopback: boolean): PeerIdentity {
  if (plaintext === 'all' || (plaintext === 'loopback' && isLoopback)) return NONE;
  const from = plaintext === 'loopback' ? ' from other machines' : '';
  return { kind: 'refused', why: `this server does not accept plaintext${from}: connect with TLS` };
}

/**
 * A cached identity, valid until `untilMs` and while the trusted CAs and the members are unchanged.
 */
interface CachedIdentity {
  readonly proof: PeerIdentity;
  readonly trust: TlsTrust;
  readonly members: readonly NamedMember[];
  readonly untilMs: number;
  readonly client?: ClientCertificate;
}

function certificateProof(shown: PeerCertificate, rules: ConnectionRules): () => PeerIdentity {
  let found = identify(shown, rules);
  return () => {
    const { proof, trust, members, untilMs, client } = found;
    if (proof.kind === 'refused') return proof;
    const isSame = trust === rules.tls.credentials.trust && members === rules.members();
    const nowMs = Date.now();
    if (isSame && nowMs <= untilMs) {
      if (client !== undefined) rules.tls.clients.recordUse(client, nowMs);
      return proof;
    }
    found = identify(shown, rules);
    if (found.proof.kind === 'refused') {
      found = { ...found, proof: { ...found.proof, hasLapsed: true } };
    }
    return found.proof;
  };
}

function identify(shown: PeerCertificate, rules: ConnectionRules): CachedIdentity {
  const { trust } = rules.tls.credentials;
  const members = rules.members();
  const basis = { trust, members, untilMs: Number.POSITIVE_INFINITY };
  const member = members.find(({ certName }) => shown.serverRefusal(certName, trust) === null);
  if (member !== undefined) return { ...basis, proof: { kind: 'server', id: member.id } };
  const verdict = shown.asClient(trust, Date.now());
  if ('refusal' in verdict) return { ...basis, proof: { kind: 'refused', why: verdict.refusal } };
  const { name, untilMs } = verdict;
  return { ...basis, untilMs, client: verdict, proof: { kind: 'client', name } };
}
