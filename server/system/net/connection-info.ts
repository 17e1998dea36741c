import { isIPv6, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Trust } from '../tls/credentials.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { ShownCertificate } from '../tls/shown-certificate.ts';

/** A connection to the users' port tells this of its caller. */
export interface ConnectionInfo {
  /** This is the caller's host:port. */
  readonly address: string;
  readonly isLoopback: boolean;
  readonly isEncrypted: boolean;
  /** A token may be bound to this: the SHA-256 of the certificate that was shown, in base64url. */
  readonly thumbprint?: string;
  /**
   * This is cheap enough for each call. The result changes when a client's certificate expires,
   * when its CA leaves the file, and when servers come and go.
   */
  proof(): Proof;
}

export type Proof =
  /** The caller speaks plaintext where that is allowed, or TLS without a certificate. */
  | { readonly kind: 'none' }
  | { readonly kind: 'client'; readonly name: string }
  /** The certificate is signed by a CA of `tls.caFile`, and bears a member's `certName`. */
  | { readonly kind: 'server'; readonly id: number }
  | {
      readonly kind: 'refused';
      /** One line says what is wrong and what to do. */
      readonly why: string;
      /**
       * The certificate was good when the connection began. The caller may well have a newer one
       * by now, so it is told to connect again, and not that it is refused for good.
       */
      readonly hasLapsed?: true;
    };

export interface Member {
  readonly id: number;
  readonly certName: string;
}

/** A server with TLS judges its callers by this. */
export interface ConnectionRules {
  readonly tls: ServerTls;
  /** Gives the servers of the cluster, as the same array until they change. */
  members(): readonly Member[];
}

const NONE: Proof = { kind: 'none' };

/** `rules` is null on a server without TLS. */
export function connectionInfoOf(socket: Socket, rules: ConnectionRules | null): ConnectionInfo {
  const host = hostOf(socket);
  const isLoopback = host === '::1' || host.startsWith('127.');
  const isEncrypted = socket instanceof TLSSocket;
  const line = { address: addressOf(socket), isLoopback, isEncrypted };
  if (rules === null) return { ...line, proof: () => NONE };
  const shown = isEncrypted ? ShownCertificate.of(socket) : null;
  if (shown !== null) {
    return { ...line, thumbprint: shown.thumbprint, proof: certificateProof(shown, rules) };
  }
  const proof = isEncrypted ? NONE : plaintextProof(rules.tls, isLoopback);
  return { ...line, proof: () => proof };
}

/** Gives the host:port of the other end. */
export function addressOf(socket: Socket): string {
  const host = hostOf(socket);
  return `${isIPv6(host) ? `[${host}]` : host}:${socket.remotePort ?? 0}`;
}

/** A port that takes both kinds of address gives those of IPv4 in the form of IPv6. */
function hostOf({ remoteAddress = 'unknown' }: Socket): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
}

function plaintextProof({ plaintext }: ServerTls, isLoopback: boolean): Proof {
  if (plaintext === 'all' || (plaintext === 'loopback' && isLoopback)) return NONE;
  const from = plaintext === 'loopback' ? ' from other machines' : '';
  return { kind: 'refused', why: `this server does not accept plaintext${from}: connect with TLS` };
}

/** A proof holds while what it was found with stays, and until its time. */
interface Finding {
  readonly proof: Proof;
  readonly trust: Trust;
  readonly members: readonly Member[];
  readonly untilMs: number;
}

function certificateProof(shown: ShownCertificate, rules: ConnectionRules): () => Proof {
  let found = find(shown, rules);
  return () => {
    const { proof, trust, members, untilMs } = found;
    if (proof.kind === 'refused') return proof;
    const isSame = trust === rules.tls.credentials.trust && members === rules.members();
    if (isSame && Date.now() <= untilMs) return proof;
    found = find(shown, rules);
    if (found.proof.kind === 'refused') {
      found = { ...found, proof: { ...found.proof, hasLapsed: true } };
    }
    return found.proof;
  };
}

function find(shown: ShownCertificate, rules: ConnectionRules): Finding {
  const { trust } = rules.tls.credentials;
  const members = rules.members();
  const basis = { trust, members, untilMs: Number.POSITIVE_INFINITY };
  const member = members.find(({ certName }) => shown.serverRefusal(certName, trust) === null);
  if (member !== undefined) return { ...basis, proof: { kind: 'server', id: member.id } };
  const verdict = shown.asClient(trust, Date.now());
  if ('refusal' in verdict) return { ...basis, proof: { kind: 'refused', why: verdict.refusal } };
  const { name, untilMs } = verdict;
  return { ...basis, untilMs, proof: { kind: 'client', name } };
}
