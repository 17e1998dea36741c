import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { loadSmallFile, normalizeText } from '../text/text-file.ts';
import { badCertificate, type CertChain, type CertPair } from './certificate.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** Reads all certificates of a PEM file. Throws `bad_certificate`. */
export async function readCertificates(file: string): Promise<CertChain> {
  const text = await readText(file);
  const begun = text.match(/-----BEGIN/g)?.length ?? 0;
  if (begun > (text.match(/-----END [A-Z\d ]+-----/g)?.length ?? 0)) {
    throw badCertificate(`${file} is only half written: write the complete file`);
  }
  const [first, ...others] = (text.match(CERTIFICATE) ?? []).map((block, i) => {
    try {
      return new X509Certificate(block);
    } catch (cause) {
      throw badCertificate(`${file}: certificate ${i + 1} is damaged: copy it again`, cause);
    }
  });
  if (first !== undefined) return [first, ...others];
  throw badCertificate(`${file} holds no certificate: give one in PEM form (BEGIN CERTIFICATE)`);
}

/** Reads a certificate with its chain, and the key that matches it. Throws `bad_certificate`. */
export async function readPair(certFile: string, keyFile: string): Promise<CertPair> {
  const chain = await readCertificates(certFile);
  const key = await readKey(keyFile);
  if (chain[0].checkPrivateKey(key)) return { chain, key };
  throw badCertificate(
    `${keyFile} is not the key of the first certificate in ${certFile}: use a certificate and key that belong together`,
  );
}

/** Returns a certificate chain and its key in PEM, as the `cert` and `key` options of node:tls. */
export function pemOf({ chain, key }: CertPair): { cert: string; key: string } {
  return { cert: chain.join(''), key: key.export({ type: 'pkcs8', format: 'pem' }) };
}

export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Writes a certificate and its key, replacing neither file before both are complete. Only the owner
 * may read the key.
 */
export function writePair(pair: CertPair, { certFile, keyFile }: PairFiles): void {
  const { cert, key } = pemOf(pair);
  const draftOf = (file: string) => `${file}.${process.pid}.new`;
  const files = [keyFile, certFile];
  for (const file of files) mkdirSync(dirname(file), { recursive: true });
  try {
    writeFileSync(draftOf(keyFile), key, { flag: 'wx', flush: true, mode: 0o600 });
    writeFileSync(draftOf(certFile), cert, { flag: 'wx', flush: true });
    for (const file of files) renameSync(draftOf(file), file);
  } finally {
    for (const file of files) rmSync(draftOf(file), { force: true });
  }
}

async function readKey(file: string): Promise<KeyObject> {
  const text = await readText(file);
  if (/^(-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(text)) {
    throw badCertificate(`${file} has a passphrase: remove it with 'openssl pkey'`);
  }
  try {
    return createPrivateKey(text);
  } catch (cause) {
    throw badCertificate(`${file} holds no whole private key: give one in PEM form`, cause);
  }
}

async function readText(file: string): Promise<string> {
  try {
    return normalizeText(await loadSmallFile(file)).toString('latin1');
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw badCertificate(
      `${file} can't be read (${code ?? message}): check its path and permissions`,
      cause,
    );
  }
}
