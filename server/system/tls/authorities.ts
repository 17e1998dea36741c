import type { X509Certificate } from 'node:crypto';
import { type Chain, quoted, timeProblem, Use } from './certificate.ts';
import { objectId, sequence } from './der.ts';

/** OpenSSL ends a chain at a certificate with this mark, even if that is no root. */
const TRUSTED = sequence(sequence(objectId(Use.server), objectId(Use.client)));

/** These are the CAs of one file. Each is trusted by itself, be it a root or an intermediate. */
export class Authorities {
  readonly #certificates: readonly X509Certificate[];

  constructor(certificates: readonly X509Certificate[]) {
    this.#certificates = certificates;
  }

  /** Gives the option `ca` of node:tls. */
  get pems(): string[] {
    return this.#certificates.map(({ raw }) => {
      const lines = Buffer.concat([raw, TRUSTED])
        .toString('base64')
        .replace(/.{1,64}/g, '$&\n');
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
    });
  }

  includes(certificate: X509Certificate): boolean {
    return this.#certificates.some(({ raw }) => raw.equals(certificate.raw));
  }

  /**
   * Follows signatures from the first certificate to one of these CAs, and gives all on the way, or
   * null. A CA may have been renewed with its key, so one that is valid at `nowMs` is preferred.
   *
   * This never replaces OpenSSL's check in a handshake. That knows the CAs of servers and of clients
   * as one list, and tells only the last of its objections.
   */
  pathOf([first, ...others]: Chain, nowMs: number): Chain | null {
    // The search goes down from the CAs. A stranger's own keys are never used, for it may have
    // chosen them to be slow.
    let paths = this.#certificates.map((ca): Chain => [ca]);
    let left = [first, ...others];
    while (paths.length > 0) {
      const above = paths;
      const signers = above.map(([signer]) => signer);
      paths = left.flatMap((one): Chain[] => {
        const signer = signerOf(one, signers, nowMs);
        return signer === undefined ? [] : [[one, ...above[signers.indexOf(signer)]!]];
      });
      const reached = paths.map(([one]) => one);
      if (reached[0] === first) return paths[0]!;
      left = left.filter((one) => !reached.includes(one));
    }
    return null;
  }
}

/** Continues "the certificate" for one that has no path to the CAs of `file`. */
export function strangerProblem({ issuer }: X509Certificate, file: string): string {
  return `is not signed by a CA in ${file} (it names ${quoted(issuer)} as its issuer): use one that is, followed by its chain, or add its CA there`;
}

function signerOf(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
  nowMs: number,
): X509Certificate | undefined {
  const signers = candidates
    .filter((one) => one.ca && certificate.checkIssued(one) && certificate.verify(one.publicKey))
    .sort((a, b) => b.validToDate.getTime() - a.validToDate.getTime());
  return signers.find((one) => timeProblem([one], nowMs) === null) ?? signers[0];
}
