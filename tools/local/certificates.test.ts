import { writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { timeProblem } from '../../server/system/tls/certificate.ts';
import { issueCa } from '../../server/system/tls/issue.ts';
import { readCertificates } from '../../server/system/tls/pem.ts';
import { PAST, TestPki } from '../../server/system/tls/testing/test-pki.ts';
import { writeCertificates } from './certificates.ts';

it.each(['good', 'expired', 'damaged'])(
  'renews expired pairs beside a CA that is %s',
  async (how) => {
    const pki = new TestPki();
    onTestFinished(() => pki.remove());
    const old = how === 'expired' ? issueCa('old', PAST) : pki.ca;
    const { keyFile } = pki.writePair('ca', old);
    if (how === 'damaged') writeFileSync(keyFile, '');
    const { certFile } = pki.writeServer(1, old, PAST);
    await writeCertificates(pki.folder, ['server-1'], []);
    const [[own], [ca]] = [await readCertificates(certFile), await readCertificates(pki.caFile)];
    expect(timeProblem([own, ca], Date.now())).toBeNull();
    expect(own.verify(ca.publicKey)).toBe(true);
    expect(ca.raw.equals(old.chain[0].raw)).toBe(how === 'good');
  },
);
