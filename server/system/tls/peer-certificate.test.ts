import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TrustedCas } from './authorities.ts';
import { issueCa, issueCert, issueServer, validFor } from './issue.ts';
import { PeerCertificate } from './peer-certificate.ts';

const root = issueCa('root');
const between = issueCert({ commonNames: ['between'], hosts: [], uses: 'ca' }, root, validFor(1));
const { chain } = issueServer(between, ['one', '127.0.0.1']);
const authorities = new TrustedCas(root.chain);
const trust = { servers: authorities, clients: authorities };

/** Returns null for bytes that are not certificates, because they would end a handshake. */
function shownOf(raws: readonly Buffer[]): PeerCertificate | null {
  let own: X509Certificate;
  try {
    const value = new X509Certificate(raws[1]!);
    own = Object.defineProperty(new X509Certificate(raws[0]!), 'issuerCertificate', { value });
  } catch {
    return null;
  }
  const socket = { authorized: false, authorizationError: 'CERT_HAS_EXPIRED' };
  return PeerCertificate.of({
    ...socket,
    getPeerX509Certificate: () => own,
  } as unknown as TLSSocket);
}

// An error here would let anybody who reaches a port end the server.
it.each([0, 1])(
  'has a refusal in one line whichever byte of certificate %i is damaged',
  (which) => {
    let judged = 0;
    for (let at = 0; at < chain[which]!.raw.length; at += 1) {
      for (const flip of [0x01, 0x80]) {
        const raws = chain.map(({ raw }) => Buffer.from(raw));
        raws[which]![at]! ^= flip;
        const shown = shownOf(raws);
        if (shown === null) continue;
        judged += 1;
        const line = expect.stringMatching(/^the certificate .*$/);
        expect(shown.serverRefusal('one', trust)).toEqual(line);
        expect(shown.serverRefusal('127.0.0.1', trust)).toEqual(line);
        expect(shown.asClient(trust, Date.now())).toEqual({ refusal: line });
      }
    }
    expect(judged).toBeGreaterThan(100);
  },
);

it('accepts nothing that OpenSSL has refused', () => {
  const shown = shownOf(chain.map(({ raw }) => raw))!;
  expect(shown.serverRefusal('one', trust)).toContain('CERT_HAS_EXPIRED');
  expect(shown.asClient(trust, Date.now())).toHaveProperty('refusal');
});

it('checks no signature by a key that no CA has signed', () => {
  const subject = { commonNames: ['stranger'], hosts: [], uses: 'ca' } as const;
  const own = issueServer(issueCert(subject, issueCa('other'), validFor(1)), ['one']);
  const verify = vi.spyOn(X509Certificate.prototype, 'verify');
  onTestFinished(() => verify.mockRestore());
  expect(authorities.pathOf(own.chain, Date.now())).toBeNull();
  expect(verify).not.toHaveBeenCalled();
  expect(authorities.pathOf(chain, Date.now())?.join()).toBe([...chain, ...root.chain].join());
});
