import type { KeyObject, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { isCertName } from '../../core/address.ts';
import { EvenkeelError } from '../../core/error.ts';
import { shortLine } from '../text/plain-text.ts';
import type { Validity } from './issue.ts';
import { COMMON_NAME_CHARS_MAX } from './limits.ts';

/** A certificate, followed by those that lead to its CA. */
export type CertChain = readonly [X509Certificate, ...X509Certificate[]];

export interface CertPair {
  readonly chain: CertChain;
  readonly key: KeyObject;
}

/** The OIDs of the extended key usages serverAuth and clientAuth. */
export const KeyUse = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
export type KeyUse = (typeof KeyUse)[keyof typeof KeyUse];

const QUOTE_CHARS_MAX = 120;

export function badCertificate(text: string, cause?: unknown): EvenkeelError {
  return new EvenkeelError('bad_certificate', `bad_certificate: ${text}`, { cause });
}

/** Whether the certificate allows this extended key usage. One that lists none allows all. */
export function allowsUse(certificate: X509Certificate, use: KeyUse): boolean {
  return (certificate.keyUsage as string[] | undefined)?.includes(use) ?? true;
}

/**
 * Whether the certificate has this DNS name or IP address as a subject alternative name. Wildcards
 * and the common name don't count.
 */
export function hasAltName(certificate: X509Certificate, name: string): boolean {
  if (!isCertName(name)) return false;
  if (isIP(name) !== 0) return certificate.checkIP(name) !== undefined;
  return certificate.checkHost(name, { subject: 'never', wildcards: false }) !== undefined;
}

/**
 * Returns all subject alternative names as one text, or undefined if there are none or they are malformed.
 * Node throws for malformed ones, which anybody who reaches a port can present.
 */
export function altNamesText(certificate: X509Certificate): string | undefined {
  try {
    return certificate.subjectAltName;
  } catch {
    return undefined;
  }
}

/**
 * Returns the subject alternative names of one kind, such as 'DNS:'. Splitting at commas is safe,
 * because Node quotes and escapes values that contain one.
 */
export function altNames(certificate: X509Certificate, kind: string): string[] {
  const all = altNamesText(certificate)?.split(', ') ?? [];
  return all.filter((one) => one.startsWith(kind)).map((one) => one.slice(kind.length));
}

/** Returns the DNS names and IP addresses by which clients may dial the certificate's holder. */
export function hostsOf(certificate: X509Certificate): string[] {
  return [...altNames(certificate, 'DNS:'), ...altNames(certificate, 'IP Address:')];
}

export function commonNamesOf(certificate: X509Certificate): string[] {
  const { subject } = certificate.toLegacyObject() as { subject?: { CN?: string | string[] } };
  return [subject?.CN ?? []].flat();
}

/** Quotes, truncates and sanitizes a name from an untrusted certificate, for use in a message. */
export function quoted(name: string | undefined): string {
  return `"${shortLine((name ?? '').replaceAll('\n', ', '), QUOTE_CHARS_MAX)}"`;
}

export function timeText(ms: number): string {
  return Number.isFinite(ms) ? new Date(ms).toISOString().replace(/\.\d+/, '') : 'no valid time';
}

// Each function named `…Problem` below returns null, or text that continues "the certificate …".

/**
 * Returns why the certificate can't be that of the server `certName`, or null. It checks the name
 * and key usages, not the signature.
 */
export function serverProblem(certificate: X509Certificate, certName: string): string | null {
  if (!hasAltName(certificate, certName)) {
    const names = altNamesText(certificate);
    const has = names === undefined ? 'none' : quoted(names);
    return `does not have the name ${certName} among its subject alternative names (${has}), and wildcards and common names don't count: issue one with that name, or correct certName`;
  }
  if (allowsUse(certificate, KeyUse.server) && allowsUse(certificate, KeyUse.client)) return null;
  return 'is not for servers: issue one with both extended key usages, serverAuth and clientAuth';
}

/** Returns which hosts of `current` a client could no longer dial if `next` replaced it, or null. */
export function lostHostsProblem(next: X509Certificate, current: X509Certificate): string | null {
  const covers = (host: string): boolean =>
    (isIP(host) === 0 ? next.checkHost(host, { subject: 'never' }) : next.checkIP(host)) !==
    undefined;
  const lost = hostsOf(current).filter((host) => isCertName(host) && !covers(host));
  if (lost.length === 0) return null;
  return `lacks ${quoted(lost.join(', '))}, which the certificate in use has, so clients that connect by those names would be locked out: issue a certificate with all names, as 'evenkeel cert renew' does, or restart the server to drop them`;
}

/** Returns why a common name can't identify a client, or null if it can. */
export function commonNameProblem(name: string): string | null {
  if (name.includes('*')) return 'has a wildcard as its common name: issue one for a single name';
  const isPlain = name !== '' && name === name.trim() && !/[\p{C}\u2028\u2029]/u.test(name);
  if (isPlain && name.length <= COMMON_NAME_CHARS_MAX) return null;
  return `needs a common name of 1 to ${COMMON_NAME_CHARS_MAX} printable characters, without spaces at its ends`;
}

/**
 * Returns which certificate of the chain is expired or not yet valid at `nowMs`, or null if all are
 * valid.
 */
export function timeProblem(chain: readonly X509Certificate[], nowMs: number): string | null {
  for (const [i, { subject, validFromDate, validToDate }] of chain.entries()) {
    const which = i === 0 ? '' : `depends on the CA ${quoted(subject)}, which `;
    if (nowMs > validToDate.getTime()) {
      return `${which}expired at ${timeText(validToDate.getTime())}: issue a new one`;
    }
    if (nowMs < validFromDate.getTime()) {
      return `${which}is not valid before ${timeText(validFromDate.getTime())}: wait, or check the clocks`;
    }
  }
  return null;
}

/** Returns the earliest expiry among the chain's certificates, in ms since 1970. */
export function expiryOf(chain: readonly X509Certificate[]): number {
  return Math.min(...chain.map(({ validToDate }) => validToDate.getTime()));
}

export function validityOf({ validFromDate, validToDate }: X509Certificate): Validity {
  return { fromMs: validFromDate.getTime(), untilMs: validToDate.getTime() };
}
