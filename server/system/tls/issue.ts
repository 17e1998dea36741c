import {
  generateKeyPairSync,
  hash,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP, isIPv4 } from 'node:net';
import { DAY_MS } from '../../../proto/time.ts';
import { badCertificate, type CertPair, KeyUse } from './certificate.ts';
import { childrenOf, contentOf, DerTag, element, objectId, sequence, time } from './der.ts';
import { COMMON_NAME_CHARS_MAX } from './limits.ts';

export const CA_DAYS = 3_653;
export const LEAF_DAYS = 365;
/** How far a new certificate's validity is backdated, to allow for clock skew. */
const BACKDATE_MS = 5 * 60_000;

export interface Validity {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The names and permitted uses of a certificate to be issued. */
export interface CertSubject {
  readonly commonNames: readonly string[];
  /** DNS names and IP addresses, which become subject alternative names. */
  readonly hosts: readonly string[];
  /** URIs, which become subject alternative names. */
  readonly uris?: readonly string[];
  readonly uses: 'ca' | readonly KeyUse[];
}

export function validFor(days: number, nowMs = Date.now()): Validity {
  return { fromMs: nowMs - BACKDATE_MS, untilMs: nowMs + days * DAY_MS };
}

export function issueCa(name: string, validity = validFor(CA_DAYS)): CertPair {
  return issueCert({ commonNames: [name], hosts: [], uses: 'ca' }, null, validity);
}

/**
 * Issues a server certificate and key. `hosts` are the server's `certName`, and then the names and
 * addresses that clients dial.
 */
export function issueServer(
  ca: CertPair,
  hosts: readonly [string, ...string[]],
  validity = validFor(LEAF_DAYS),
): CertPair {
  const commonNames = [hosts[0].slice(0, COMMON_NAME_CHARS_MAX)];
  return issueCert({ commonNames, hosts, uses: [KeyUse.server, KeyUse.client] }, ca, validity);
}

export function issueClient(ca: CertPair, name: string, validity = validFor(LEAF_DAYS)): CertPair {
  return issueCert({ commonNames: [name], hosts: [], uses: [KeyUse.client] }, ca, validity);
}

const COMMON_NAME = objectId('2.5.4.3');
const SUBJECT_KEY_ID = objectId('2.5.29.14');
const KEY_USAGE = objectId('2.5.29.15');
const ALT_NAMES = objectId('2.5.29.17');
const BASIC_CONSTRAINTS = objectId('2.5.29.19');
const AUTHORITY_KEY_ID = objectId('2.5.29.35');
const EXTENDED_KEY_USAGE = objectId('2.5.29.37');

const TRUE = element(DerTag.boolean, Buffer.of(0xff));
const VERSION_3 = element(DerTag.explicit, element(DerTag.integer, Buffer.of(2)));
const SIGNS_HANDSHAKES = element(DerTag.bitString, Buffer.of(7, 0x80));
const SIGNS_CERTIFICATES = element(DerTag.bitString, Buffer.of(1, 0x06));

const SIGNATURES: Readonly<Record<string, { algorithm: Buffer; digest: string | null }>> = {
  ec: { algorithm: sequence(objectId('1.2.840.10045.4.3.2')), digest: 'sha256' },
  rsa: {
    algorithm: sequence(objectId('1.2.840.113549.1.1.11'), element(DerTag.null)),
    digest: 'sha256',
  },
  ed25519: { algorithm: sequence(objectId('1.3.101.112')), digest: null },
};

/**
 * Generates a key and its X.509 certificate (RFC 5280), self-signed if `ca` is null. The key is on
 * the curve P-256, which gRPC supports in every language.
 */
export function issueCert(subject: CertSubject, ca: CertPair | null, validity: Validity): CertPair {
  const { publicKey, privateKey: key } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = ca?.key ?? key;
  const { algorithm, digest } = signatureBy(signingKey);
  const own = { name: nameOf(subject), keyId: keyIdOf(publicKey) };
  const issuer = ca === null ? own : issuerOf(ca.chain[0]);
  const signed = sequence(
    VERSION_3,
    // The first byte keeps the serial number positive.
    element(DerTag.integer, Buffer.of(1), randomBytes(16)),
    algorithm,
    issuer.name,
    sequence(time(validity.fromMs), time(validity.untilMs)),
    own.name,
    publicKey.export({ type: 'spki', format: 'der' }),
    element(
      DerTag.explicit + 3,
      sequence(
        ...extensionsOf(subject),
        extension(SUBJECT_KEY_ID, element(DerTag.octetString, own.keyId)),
        extension(AUTHORITY_KEY_ID, sequence(element(DerTag.implicit, issuer.keyId))),
      ),
    ),
  );
  const signature = element(DerTag.bitString, Buffer.of(0), sign(digest, signed, signingKey));
  const intermediates = ca?.chain.filter((one) => !one.checkIssued(one)) ?? [];
  const certificate = new X509Certificate(sequence(signed, algorithm, signature));
  return { chain: [certificate, ...intermediates], key };
}

function signatureBy({ asymmetricKeyType: type }: KeyObject) {
  const signature = SIGNATURES[type ?? ''];
  if (signature !== undefined) return signature;
  throw badCertificate(`the CA's key is of type ${type}: use one of ECDSA, RSA or Ed25519`);
}

function nameOf({ commonNames }: CertSubject): Buffer {
  const values = commonNames.map((name) => element(DerTag.utf8String, Buffer.from(name)));
  return sequence(...values.map((value) => element(DerTag.set, sequence(COMMON_NAME, value))));
}

function keyIdOf(publicKey: KeyObject): Buffer {
  const encoded = publicKey.export({ type: 'spki', format: 'der' });
  return hash('sha256', encoded, 'buffer').subarray(0, 20);
}

/**
 * Returns a CA's encoded subject name and key id. An issued certificate must repeat them byte for
 * byte.
 */
function issuerOf(ca: X509Certificate): { name: Buffer; keyId: Buffer } {
  const fields = childrenOf(childrenOf(ca.raw)[0]!);
  const [_version, _serial, _algorithm, _issuer, _validity, name] = fields;
  const extensions = childrenOf(contentOf(fields.at(-1)!)).map(childrenOf);
  const keyId = extensions.find(([id]) => id!.equals(SUBJECT_KEY_ID))?.at(-1);
  return {
    name: name!,
    keyId: keyId === undefined ? keyIdOf(ca.publicKey) : contentOf(contentOf(keyId)),
  };
}

function extensionsOf({ hosts, uris = [], uses }: CertSubject): Buffer[] {
  if (uses === 'ca') {
    return [critical(BASIC_CONSTRAINTS, sequence(TRUE)), critical(KEY_USAGE, SIGNS_CERTIFICATES)];
  }
  const names = [
    ...hosts.map(altName),
    ...uris.map((uri) => element(DerTag.implicit + 6, Buffer.from(uri))),
  ];
  return [
    critical(BASIC_CONSTRAINTS, sequence()),
    critical(KEY_USAGE, SIGNS_HANDSHAKES),
    extension(EXTENDED_KEY_USAGE, sequence(...uses.map(objectId))),
    ...(names.length === 0 ? [] : [extension(ALT_NAMES, sequence(...names))]),
  ];
}

function extension(id: Buffer, value: Buffer): Buffer {
  return sequence(id, element(DerTag.octetString, value));
}

function critical(id: Buffer, value: Buffer): Buffer {
  return sequence(id, TRUE, element(DerTag.octetString, value));
}

function altName(host: string): Buffer {
  if (isIP(host) === 0) return element(DerTag.implicit + 2, Buffer.from(host));
  return element(DerTag.implicit + 7, addressBytes(host));
}

function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // URL parsing normalizes an IPv6 address to hex groups only.
  const [head, tail = ''] = new URL(`http://[${address}]`).hostname
    .slice(1, -1)
    .split('::')
    .map((groups) => groups.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')));
  return Buffer.from(head!.padEnd(32 - tail.length, '0') + tail, 'hex');
}
