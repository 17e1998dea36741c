import type { X509Certificate } from 'node:crypto';
import { shortLine } from '../../server/system/text/plain-text.ts';
import { TrustedCas, untrustedProblem } from '../../server/system/tls/authorities.ts';
import {
  allowsUse,
  altNamesText,
  type CertChain,
  KeyUse,
  quoted,
  timeProblem,
  timeText,
} from '../../server/system/tls/certificate.ts';
import { clientNameOf } from '../../server/system/tls/client-name.ts';
import { readCertificates, readPair } from '../../server/system/tls/pem.ts';
import { asMisuse, EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { table, toJson } from '../../tools/terminal/show.ts';

const VALUE_CHARS_MAX = 1_000;

interface Flags {
  readonly ca?: string;
  readonly key?: string;
  readonly json?: true;
}

export async function showCert(file: string, flags: Flags): Promise<void> {
  const chain = await asMisuse(() => readCertificates(file));
  const certificates = chain.map(summaryOf);
  const problems = await problemsOf(file, chain, flags);
  if (flags.json) console.log(toJson({ ok: problems.length === 0, certificates, problems }));
  else console.log([...certificates.map(describe), ...problems].join('\n\n'));
  if (problems.length > 0) process.exitCode = EXIT_FAILED;
}

async function problemsOf(file: string, chain: CertChain, { ca, key }: Flags): Promise<string[]> {
  const problems: string[] = [];
  const record = ({ subject }: X509Certificate, problem: string | null) => {
    if (problem !== null) problems.push(`the certificate ${quoted(subject)} ${problem}`);
  };
  const nowMs = Date.now();
  for (const one of chain) record(one, timeProblem([one], nowMs));
  if (ca !== undefined) {
    const authorities = new TrustedCas(await asMisuse(() => readCertificates(ca)));
    const signer = authorities.pathOf(chain, nowMs)?.at(-1);
    if (signer === undefined) record(chain[0], untrustedProblem(chain[0], ca));
    else record(signer, timeProblem([signer], nowMs));
  }
  if (key !== undefined)
    await readPair(file, key).catch(({ message }: Error) => problems.push(message));
  return problems;
}

function summaryOf(certificate: X509Certificate) {
  // Node returns undefined for an empty name.
  const oneLine = (name: string | undefined) => (name ?? '').replaceAll('\n', ', ');
  return {
    subject: oneLine(certificate.subject),
    names: altNamesText(certificate)?.split(', ') ?? [],
    goodFor: rolesOf(certificate),
    caller: callerOf(certificate),
    issuer: oneLine(certificate.issuer),
    validFrom: timeText(certificate.validFromDate.getTime()),
    validUntil: timeText(certificate.validToDate.getTime()),
    serialNumber: certificate.serialNumber,
    sha256: certificate.fingerprint256,
  };
}

/**
 * Returns the name under which the certificate's holder is granted roles, such as `cert:cards`, or
 * null if it is not usable as a client certificate.
 */
function callerOf(certificate: X509Certificate): string | null {
  const named = clientNameOf(certificate);
  return !certificate.ca && allowsUse(certificate, KeyUse.client) && 'name' in named
    ? named.name
    : null;
}

function rolesOf(certificate: X509Certificate): string[] {
  if (certificate.ca) return ['ca'];
  if (!allowsUse(certificate, KeyUse.client)) return [];
  const hasName = /(^|, )(DNS|IP Address):[^*]/.test(altNamesText(certificate) ?? '');
  return [
    ...(hasName && allowsUse(certificate, KeyUse.server) ? ['server'] : []),
    ...(callerOf(certificate) !== null ? ['client'] : []),
  ];
}

function describe(summary: ReturnType<typeof summaryOf>): string {
  const rows = {
    subject: summary.subject,
    names: summary.names.join(', ') || 'none',
    'good for':
      summary.goodFor.join(', ') ||
      'nothing in Evenkeel: docs/reference/access.md says what a certificate needs',
    ...(summary.caller !== null && { 'as a client': summary.caller }),
    issuer: summary.issuer,
    valid: `${summary.validFrom} to ${summary.validUntil}`,
    'serial number': summary.serialNumber,
    'SHA-256': summary.sha256,
  };
  return table(
    Object.entries(rows).map(([name, text]) => [name, shortLine(text, VALUE_CHARS_MAX)]),
  );
}
