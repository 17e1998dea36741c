import type { X509Certificate } from 'node:crypto';
import { NAME_CHARS_MAX } from '../../core/limits.ts';
import { altNames, commonNameProblem, commonNamesOf } from './certificate.ts';

/**
 * The caller name in a client certificate, or why it has none, as text that continues "the
 * certificate …".
 */
export type ClientName = { readonly name: string } | { readonly problem: string };

/**
 * Derives the caller name that grants refer to from a client certificate. Each source field has its
 * own prefix (`cert:`, `dn:`, `uri:`, `dns:`), so that names from different fields can't collide.
 */
export function clientNameOf(certificate: X509Certificate): ClientName {
  const commonNames = commonNamesOf(certificate);
  if (commonNames.length === 1) {
    const problem = commonNameProblem(commonNames[0]!);
    return problem === null ? { name: `cert:${commonNames[0]}` } : { problem };
  }
  if (commonNames.length > 1) {
    // Node returns one escaped line per part of the subject. RFC 4514 writes them in reverse order.
    const lines = (certificate.subject as string | undefined)?.split('\n') ?? [];
    return checked('dn', lines.toReversed().join(','), 'subject');
  }
  const [uri, ...otherUris] = altNames(certificate, 'URI:');
  if (otherUris.length > 0)
    return { problem: 'has several URIs: issue a certificate with exactly one URI' };
  if (uri !== undefined) return checked('uri', uri, 'URI');
  const [host] = altNames(certificate, 'DNS:');
  if (host !== undefined) return checked('dns', host.toLowerCase(), 'first DNS name');
  return { problem: 'has no common name, URI or DNS name: issue a certificate with one of them' };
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
