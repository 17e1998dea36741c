import type { X509Certificate } from 'node:crypto';
import { type CertChain, KeyUse, quoted, timeProblem } from './certificate.ts';
import { objectId, sequence } from './der.ts';

/**
 * OpenSSL trust settings that are appended to a CA certificate, so that a chain may end there even
 * if it is not a root.
 */
const TRUSTED = sequence(sequence(objectId(KeyUse.server), objectId(KeyUse.client)));

/**
 * The trusted CAs from one file. Each is a trust anchor, whether it is a root or an intermediate.
 */
export class TrustedCas {
  readonly #certificates: readonly X509Certificate[];

  constructor(certificates: readonly X509Certificate[]) {
    this.#certificates = certificates;
  }

  /** The CAs as the `ca` option of node:tls. */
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
   * Returns the certification path from the chain's first certificate to one of these CAs, or null.
   * A CA may have been renewed with the same key, so one that is valid at `nowMs` is preferred.
   *
   * This adds to OpenSSL's check in the handshake, and never replaces it. OpenSSL has the CAs for
   * servers and clients in one list, and reports only its last error.
   */
  pathOf([first, ...others]: CertChain, nowMs: number): CertChain | null {
    // Search downwards from the CAs. Keys from an untrusted chain are never used, because an
    // attacker may have chosen them to be slow.
    let paths = this.#certificates.map((ca): CertChain => [ca]);
    let left = [first, ...others];
    while (paths.length > 0) {
      const above = paths;
      const signers = above.map(([signer]) => signer);
      paths = left.flatMap((one): CertChain[] => {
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

/**
 * Returns the message for a certificate that no CA in `file` has signed. It continues "the
 * certificate …".
 */
export function untrustedProblem({ issuer }: X509Certificate, file: string): string {
  return `is not signed by a CA in ${file} (it names ${quoted(issuer)} as its issuer): use a certificate that is signed by one of those CAs, followed by its chain, or add its CA to that file`;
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
