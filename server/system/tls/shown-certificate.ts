import { hash, type X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { type Authorities, strangerProblem } from './authorities.ts';
import {
  type Chain,
  endOf,
  isFor,
  quoted,
  serverProblem,
  timeProblem,
  Use,
} from './certificate.ts';
import { type ClientName, clientNameOf } from './client-name.ts';
import type { Trust } from './credentials.ts';
import { CHAIN_LENGTH_MAX } from './limits.ts';

export type ClientVerdict =
  | { readonly name: string; readonly untilMs: number }
  | { readonly refusal: string };

/**
 * The other end of a connection has shown this certificate, and that it has the key. Nothing is
 * ever accepted that OpenSSL has refused. The checks here add to its own, and find the words.
 */
export class ShownCertificate {
  readonly #chain: Chain;
  /** OpenSSL has refused the certificate with this code. */
  readonly #objection: string | null;
  readonly #shownMs = Date.now();
  /** The last path is kept, so that new files don't cost a signature check for each connection. */
  #path: Chain | null = null;
  #name: ClientName | undefined;

  /** Gives null if none was shown. Call it once, when the handshake has ended. */
  static of(socket: TLSSocket): ShownCertificate | null {
    const first = socket.getPeerX509Certificate();
    if (first === undefined) return null;
    const chain: [X509Certificate, ...X509Certificate[]] = [first];
    let next = first.issuerCertificate;
    for (; next !== undefined && chain.length < CHAIN_LENGTH_MAX; next = next.issuerCertificate) {
      chain.push(next);
    }
    const objection = socket.authorized ? null : String(socket.authorizationError);
    return new ShownCertificate(chain, objection);
  }

  private constructor(chain: Chain, objection: string | null) {
    this.#chain = chain;
    this.#objection = objection;
  }

  get thumbprint(): string {
    return hash('sha256', this.#chain[0].raw, 'base64url');
  }

  /**
   * Gives null if this is the server with that name. The time of the handshake counts, because a
   * cluster must not fall apart in the second in which its certificates end.
   */
  serverRefusal(certName: string, { servers }: Trust): string | null {
    const problem =
      serverProblem(this.#chain[0], certName) ??
      this.#pathProblem(servers, 'tls.caFile', this.#shownMs) ??
      this.#opensslProblem();
    return problem === null ? null : this.#sentence(problem);
  }

  asClient({ servers, clients }: Trust, nowMs: number): ClientVerdict {
    this.#name ??= clientNameOf(this.#chain[0]);
    const named = this.#name;
    const file = `the server's ${clients === servers ? 'tls.caFile' : 'tls.clientCaFile'}`;
    const problem =
      this.#pathProblem(clients, file, nowMs) ?? this.#clientUseProblem() ?? this.#opensslProblem();
    if (problem !== null) return { refusal: this.#sentence(problem) };
    if ('problem' in named) return { refusal: this.#sentence(named.problem) };
    return { name: named.name, untilMs: endOf(this.#path!) };
  }

  #pathProblem(authorities: Authorities, file: string, atMs: number): string | null {
    if (this.#path === null || !authorities.includes(this.#path.at(-1)!)) {
      this.#path = authorities.pathOf(this.#chain, atMs);
    }
    if (this.#path === null) return strangerProblem(this.#chain[0], file);
    return timeProblem(this.#path, atMs);
  }

  #clientUseProblem(): string | null {
    if (isFor(this.#chain[0], Use.client)) return null;
    return 'is not for clients: issue one with the extended key usage clientAuth';
  }

  #opensslProblem(): string | null {
    if (this.#objection === null) return null;
    return `was refused in the handshake (${this.#objection}): check it with 'openssl verify', and connect again`;
  }

  #sentence(problem: string): string {
    return `the certificate ${quoted(this.#chain[0].subject)} ${problem}`;
  }
}
