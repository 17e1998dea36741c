import type { X509Certificate } from 'node:crypto';
import { NAME_CHARS_MAX } from '../../core/limits.ts';
import { commonNameProblem, commonNamesOf } from './certificate.ts';

/** A problem continues a sentence that begins with "the certificate". */
export type ClientName = { readonly name: string } | { readonly problem: string };

/**
 * Gives the name by which grants know a client. Each field that a name can come from has a prefix
 * of its own, so that no text in one field can give the name that another certificate has by another.
 */
export function clientNameOf(certificate: X509Certificate): ClientName {
  const commonNames = commonNamesOf(certificate);
  if (commonNames.length === 1) {
    const problem = commonNameProblem(commonNames[0]!);
    return problem === null ? { name: `cert:${commonNames[0]}` } : { problem };
  }
  if (commonNames.length > 1) {
    // Node gives a line for each part, escaped as in RFC 4514, which writes the last part first.
    const lines = (certificate.subject as string | undefined)?.split('\n') ?? [];
    return checked('dn', lines.toReversed().join(','), 'subject');
  }
  const [uri, ...otherUris] = altNames(certificate, 'URI:');
  if (otherUris.length > 0) return { problem: 'has several URIs: issue one with exactly one' };
  if (uri !== undefined) return checked('uri', uri, 'URI');
  const [host] = altNames(certificate, 'DNS:');
  if (host !== undefined) return checked('dns', host.toLowerCase(), 'first DNS name');
  return { problem: 'has no common name, URI or DNS name: issue one with one of them' };
}

/** Node puts a value into quotes and escapes it if it holds a comma, a quote or an odd character. */
function altNames({ subjectAltName }: X509Certificate, kind: string): string[] {
  const all = subjectAltName?.split(', ') ?? [];
  return all.filter((one) => one.startsWith(kind)).map((one) => one.slice(kind.length));
}

function checked(prefix: string, text: string, field: string): ClientName {
  if (text.includes('*')) {
    return { problem: `has a wildcard in its ${field}: issue one for a single name` };
  }
  const name = `${prefix}:${text}`;
  const isPlain =
    /^[^"\p{C}\u2028\u2029][^\p{C}\u2028\u2029]*$/u.test(text) && text === text.trim();
  if (isPlain && name.length <= NAME_CHARS_MAX) return { name };
  const most = NAME_CHARS_MAX - prefix.length - 1;
  return { problem: `needs a ${field} of 1 to ${most} plain characters: issue another` };
}
