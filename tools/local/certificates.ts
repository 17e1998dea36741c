import { resolve } from 'node:path';
import { type CertPair, expiryOf, timeProblem } from '../../server/system/tls/certificate.ts';
import {
  issueCa,
  issueClient,
  issueServer,
  LEAF_DAYS,
  validFor,
} from '../../server/system/tls/issue.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { readPair, writePair } from '../../server/system/tls/pem.ts';

/**
 * Name in the client certificate with which the process that runs a local cluster calls it, as when
 * it has the audit log sealed.
 */
export const SUPERVISOR = 'supervisor';

export function certsFolderOf(root: string): string {
  return resolve(root, 'local-certs');
}

/**
 * Issues new certificates and keys for these servers and clients of a local cluster. They are valid
 * as long as the CA, because nobody renews them while the cluster runs.
 */
export async function writeCertificates(
  folder: string,
  servers: readonly string[],
  clients: readonly string[],
): Promise<void> {
  const ca = await caIn(folder);
  const validity = { ...validFor(LEAF_DAYS), untilMs: expiryOf(ca.chain) };
  for (const name of servers) {
    writePair(
      issueServer(ca, [name, 'localhost', '127.0.0.1'], validity),
      tlsFilesIn(folder, name),
    );
  }
  for (const name of clients) writePair(issueClient(ca, name, validity), tlsFilesIn(folder, name));
}

/**
 * Returns the folder's CA, or creates a new one unless it is valid for another year. It is reused
 * because programs may have certificates from it.
 */
async function caIn(folder: string): Promise<CertPair> {
  const files = tlsFilesIn(folder, 'ca');
  const found = await readPair(files.certFile, files.keyFile).catch(() => null);
  const times = [Date.now(), validFor(LEAF_DAYS).untilMs];
  if (found !== null && times.every((ms) => timeProblem(found.chain, ms) === null)) return found;
  const ca = issueCa('Evenkeel CA of a local cluster');
  writePair(ca, files);
  return ca;
}
