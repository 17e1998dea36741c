import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  getCACertificates,
  type PeerCertificate,
  type SecureVersion,
} from 'node:tls';
import { readSmallFile } from '../../../server/system/text/text-file.ts';
import { type LibpqOptions, oneOf, type PostgresEnv, refuseUri } from './options.ts';

const MODES = ['prefer', 'disable', 'allow', 'require', 'verify-ca', 'verify-full'] as const;
/** Size limit of a TLS file. The revocation list of a large CA has tens of megabytes. */
const FILE_BYTES_MAX = 64 * 2 ** 20;
const VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'] as const;

export interface PostgresTls {
  readonly mode: (typeof MODES)[number];
  readonly negotiation: 'postgres' | 'direct';
  readonly sendsCertificate: boolean;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
  readonly files: Pick<
    LibpqOptions,
    'sslrootcert' | 'sslcrl' | 'sslcrldir' | 'sslcert' | 'sslkey' | 'sslpassword'
  >;
  /** Folder (`~/.postgresql`) in which TLS files are looked for if no option names them. */
  readonly folder: string | undefined;
}

/** Returns the options for a TLS connection to the host `name`. */
export type TlsFor = (name: string) => ConnectionOptions;

export function tlsSettingsOf(given: LibpqOptions, env: PostgresEnv): PostgresTls {
  const isSystem = given.sslrootcert === 'system';
  const options: LibpqOptions = {
    ...(isSystem && { sslmode: 'verify-full' }),
    ...given,
  };
  const mode = oneOf(options, 'sslmode', MODES);
  // Anybody can get a certificate from a public CA, so it proves nothing unless its name is
  // checked.
  if (isSystem && mode !== 'verify-full') refuseUri('sslrootcert=system needs sslmode=verify-full');
  const negotiation = oneOf(options, 'sslnegotiation', ['postgres', 'direct']);
  if (negotiation === 'direct' && ['disable', 'allow', 'prefer'].includes(mode))
    refuseUri('sslnegotiation=direct needs sslmode=require, verify-ca or verify-full');
  oneOf(options, 'sslsni', ['1']);
  oneOf(options, 'sslcompression', ['0']);
  const minVersion = versionOf(options, 'ssl_min_protocol_version') ?? 'TLSv1.2';
  const maxVersion = versionOf(options, 'ssl_max_protocol_version') ?? 'TLSv1.3';
  if (minVersion > maxVersion)
    refuseUri('ssl_min_protocol_version is above ssl_max_protocol_version');
  return {
    mode,
    negotiation,
    sendsCertificate: oneOf(options, 'sslcertmode', ['allow', 'disable']) === 'allow',
    minVersion,
    maxVersion,
    files: options,
    folder: env.HOME ? join(env.HOME, '.postgresql') : undefined,
  };
}

function versionOf(
  options: LibpqOptions,
  name: `ssl_${'min' | 'max'}_protocol_version`,
): SecureVersion | null {
  const value = options[name]?.replace(/^tlsv/i, 'TLSv');
  return value ? oneOf({ [name]: value }, name, VERSIONS) : null;
}

/**
 * Reads the current TLS files, and returns a factory of connection options. Unlike libpq, it throws
 * if a named file is missing, because a requested check would be skipped.
 */
export function readTls(settings: PostgresTls): TlsFor {
  const { mode, files, folder, sendsCertificate, minVersion, maxVersion } = settings;
  if (mode === 'disable') return () => ({});
  const usual = (name: string) =>
    folder !== undefined && existsSync(join(folder, name)) ? join(folder, name) : undefined;
  const root = files.sslrootcert || usual('root.crt');
  const isVerified = root !== undefined || mode === 'verify-full';
  if (!isVerified && (mode === 'verify-ca' || files.sslcrl || files.sslcrldir))
    throw new Error(`${mode === 'verify-ca' ? 'sslmode=verify-ca' : 'a CRL'} needs sslrootcert`);
  const crls = [
    ...(files.sslcrl ? [files.sslcrl] : []),
    ...(files.sslcrldir ? crlsIn(files.sslcrldir) : []),
  ];
  const usualCrl = root === undefined || root === 'system' ? undefined : usual('root.crl');
  if (crls.length === 0 && usualCrl !== undefined) crls.push(usualCrl);
  const cert = sendsCertificate ? files.sslcert || usual('postgresql.crt') : undefined;
  const key = cert === undefined ? undefined : files.sslkey || usual('postgresql.key');
  if (cert !== undefined && key === undefined) throw new Error(`${cert} needs sslkey`);
  const secureContext = createSecureContext({
    minVersion,
    maxVersion,
    ...(isVerified && { ca: authoritiesOf(root) }),
    // Node reads only the first CRL in a string.
    crl: crls.flatMap((file) => blocksIn(file, 'X509 CRL')),
    ...(cert !== undefined && {
      cert: blocksIn(cert, 'CERTIFICATE').join('\n'),
      key: read(key!),
      passphrase: files.sslpassword ?? '',
    }),
  });
  return (name) => ({
    secureContext,
    rejectUnauthorized: isVerified,
    ...(isIP(name) === 0 && { servername: name }),
    checkServerIdentity: (_, shown) =>
      mode === 'verify-full' ? wrongName(name, shown) : undefined,
  });
}

function authoritiesOf(root: string | undefined): string[] {
  if (root !== undefined && root !== 'system') return blocksIn(root, 'CERTIFICATE');
  return [...getCACertificates('system'), ...getCACertificates('default')];
}

/**
 * Returns the paths of the revocation lists in `folder`, recognized by the names that `openssl
 * rehash` gives them. Throws if there are none.
 */
function crlsIn(folder: string): string[] {
  const names = readdirSync(folder).filter((name) => /^[\da-f]{8}\.r\d+$/.test(name));
  if (names.length === 0) throw new Error(`${folder} has no CRL: run 'openssl rehash' on it`);
  return names.map((name) => join(folder, name));
}

function blocksIn(file: string, label: string): string[] {
  const block = new RegExp(`-----BEGIN ${label}-----[^-]+-----END ${label}-----`, 'g');
  const blocks = read(file).toString('latin1').match(block);
  if (blocks === null) throw new Error(`${file} has no ${label} in PEM form`);
  return blocks;
}

function read(file: string): Buffer {
  try {
    return readSmallFile(file, FILE_BYTES_MAX);
  } catch (cause) {
    throw new Error(`${file} can't be read (${(cause as Error).message})`, { cause });
  }
}

/**
 * Returns an error unless the certificate matches the host `name`. Like libpq and unlike Node, it
 * also accepts an IP address given as a DNS name or as the common name.
 */
function wrongName(name: string, shown: PeerCertificate): Error | undefined {
  if (isIP(name) !== 0) {
    const subject = shown.subjectaltname?.includes('IP Address:') ? 'never' : 'always';
    if (new X509Certificate(shown.raw).checkHost(name, { subject, wildcards: false })) return;
  }
  return checkServerIdentity(name, shown);
}
