import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isCertName } from '../../server/core/address.ts';
import {
  allowsUse,
  altNames,
  type CertPair,
  commonNameProblem,
  commonNamesOf,
  expiryOf,
  hostsOf,
  KeyUse,
  quoted,
  timeProblem,
  timeText,
} from '../../server/system/tls/certificate.ts';
import { clientNameOf } from '../../server/system/tls/client-name.ts';
import {
  issueCa,
  issueCert,
  issueClient,
  issueServer,
  type Validity,
  validFor,
} from '../../server/system/tls/issue.ts';
import {
  type PairFiles,
  readCertificates,
  readPair,
  writePair,
} from '../../server/system/tls/pem.ts';
import { asMisuse, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';

const DAYS_MAX = 36_500;

interface Flags {
  readonly dir: string;
  readonly days: string;
  readonly json?: true;
}

interface SignedFlags extends Flags {
  readonly caDir?: string;
  readonly force?: true;
}

export function makeCa(flags: Flags & { readonly name?: string }): void {
  // The random suffix distinguishes the old and new CA in messages during a rotation.
  const { name = `Evenkeel CA ${randomBytes(3).toString('hex')}` } = flags;
  checkCommonName(name);
  const files = filesOf(flags.dir, 'ca');
  checkAbsent(files, 'a CA is never replaced, so give the new one another --dir');
  save(issueCa(name, validityOf(flags)), files, flags);
}

export async function makeServer(
  name: string,
  flags: SignedFlags & { readonly host: readonly string[] },
): Promise<void> {
  for (const host of [name, ...flags.host]) checkHost(host);
  await makeSigned(name, flags, (ca, validity) => issueServer(ca, [name, ...flags.host], validity));
}

function checkHost(host: string): void {
  if (isCertName(host) && (!host.includes(':') || isIPv6(host))) return;
  throw new MisuseError(
    `${quoted(host)} must be a DNS name or an IP address, without wildcard and port`,
  );
}

export async function makeClient(name: string, flags: SignedFlags): Promise<void> {
  checkCommonName(name);
  await makeSigned(name, flags, (ca, validity) => issueClient(ca, name, validity));
}

/**
 * Replaces each certificate and its key by new ones with the same names and uses. It writes nothing
 * unless all can be renewed. Copies of the CA's certificate, which a pattern such as `*.crt` matches
 * too, are skipped.
 */
export async function renew(
  certFiles: readonly string[],
  flags: Pick<SignedFlags, 'days' | 'json' | 'caDir'> & { readonly host: readonly string[] },
): Promise<void> {
  const { fromMs, untilMs } = validityOf(flags);
  for (const host of flags.host) checkHost(host);
  if (flags.host.length > 0 && certFiles.length > 1)
    throw new MisuseError('--host: give one certificate, so that no two servers share a name');
  const renewals = await Promise.all(
    certFiles.map(async (certFile) => {
      if (!certFile.endsWith('.crt'))
        throw new MisuseError(`${certFile}: give a file NAME.crt, with its NAME.key beside it`);
      const files = { certFile, keyFile: certFile.replace(/crt$/, 'key') };
      const [old] = await asMisuse(() => readCertificates(certFile));
      if (old.ca) return [];
      const ca = await readCa(flags.caDir ?? caFolderNear(certFile));
      if (flags.caDir === undefined && !old.verify(ca.chain[0].publicKey))
        throw new MisuseError(
          `${certFile} was signed by another CA: give the folder of the CA that should sign it with --ca-dir`,
        );
      const subject = {
        commonNames: commonNamesOf(old),
        hosts: [...new Set([...hostsOf(old), ...flags.host])],
        uris: altNames(old, 'URI:'),
        uses: Object.values(KeyUse).filter((use) => allowsUse(old, use)),
      };
      const pair = issueCert(subject, ca, {
        fromMs,
        untilMs: Math.min(untilMs, expiryOf(ca.chain)),
      });
      if (!isDeepStrictEqual(clientNameOf(pair.chain[0]), clientNameOf(old)))
        throw new MisuseError(
          `${certFile} has a name that this command cannot reproduce: renew it with the CA that issued it`,
        );
      return [{ pair, files }];
    }),
  );
  if (renewals.flat().length === 0)
    throw new MisuseError(
      `${certFiles[0]} is a CA, which is never renewed: give the certificates that it has signed`,
    );
  for (const { pair, files } of renewals.flat()) save(pair, files, flags);
}

/** Returns the folder of the CA for a certificate in the folder of `init`. */
function caFolderNear(certFile: string): string {
  const folder = dirname(certFile);
  const places = ['.', '../certs', '../../certs'].map((path) => join(folder, path));
  return places.find((place) => existsSync(join(place, 'ca.key'))) ?? places[1]!;
}

async function makeSigned(
  name: string,
  flags: SignedFlags,
  issue: (ca: CertPair, validity: Validity) => CertPair,
): Promise<void> {
  if (name.toLowerCase() === 'ca')
    throw new MisuseError('the name ca is reserved for the files of the CA: choose another name');
  const { fromMs, untilMs } = validityOf(flags);
  const files = filesOf(flags.dir, name);
  if (flags.force !== true) checkAbsent(files, '--force replaces it');
  const ca = await readCa(flags.caDir ?? flags.dir);
  // Cap the expiry at the CA's, after which the certificate would be useless anyway.
  save(issue(ca, { fromMs, untilMs: Math.min(untilMs, expiryOf(ca.chain)) }), files, flags);
}

async function readCa(folder: string): Promise<CertPair> {
  const { certFile, keyFile } = filesOf(folder, 'ca');
  if (!existsSync(certFile)) {
    throw new MisuseError(
      `there is no ${certFile}: give the CA's folder with --ca-dir, or for a new cluster make a CA with 'evenkeel cert ca'`,
    );
  }
  const ca = await asMisuse(() => readPair(certFile, keyFile));
  const problem = ca.chain[0].ca
    ? timeProblem(ca.chain, Date.now())
    : 'is not a CA: give the certificate of a CA';
  if (problem !== null) throw new MisuseError(`${certFile}: the certificate ${problem}`);
  return ca;
}

function validityOf({ days }: Pick<Flags, 'days'>): Validity {
  return validFor(parseWhole('--days', days, DAYS_MAX, 1));
}

function checkCommonName(name: string): void {
  const problem = commonNameProblem(name);
  if (problem !== null) throw new MisuseError(`a certificate for ${quoted(name)} ${problem}`);
}

/**
 * Returns the paths of the certificate and key for `name`. Unsafe characters become `_`, so that a
 * name cannot escape `folder`.
 */
function filesOf(folder: string, name: string): PairFiles {
  const stem = join(folder, name.replace(/^\.|[^\p{L}\p{N}.@_-]/gu, '_'));
  return { certFile: `${stem}.crt`, keyFile: `${stem}.key` };
}

function checkAbsent({ certFile, keyFile }: PairFiles, advice: string): void {
  const there = [certFile, keyFile].find((file) => existsSync(file));
  if (there !== undefined) throw new MisuseError(`${there} is there already: ${advice}`);
}

function save(pair: CertPair, files: PairFiles, { json }: Pick<Flags, 'json'>): void {
  writePair(pair, files);
  const validUntil = timeText(expiryOf(pair.chain));
  if (json) console.log(toJson({ ok: true, ...files, validUntil }));
  else console.log(`wrote ${files.certFile} and ${files.keyFile}, valid until ${validUntil}`);
}
