import type { X509Certificate } from 'node:crypto';
import { shortLine } from '../../server/system/text/plain-text.ts';
import { Authorities, strangerProblem } from '../../server/system/tls/authorities.ts';
import {
  type Chain,
  isFor,
  quoted,
  timeProblem,
  timeText,
  Use,
} from '../../server/system/tls/certificate.ts';
import { clientNameOf } from '../../server/system/tls/client-name.ts';
import { readCertificates, readPair } from '../../server/system/tls/pem.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { table, toJson } from '../../tools/terminal/show.ts';

const VALUE_CHARS_MAX = 1_000;

interface Flags {
  readonly ca?: string;
  readonly key?: string;
  readonly json?: true;
}

export async function show(file: string, flags: Flags): Promise<void> {
  const chain = await readCertificates(file).catch(asMisuse);
  const certificates = chain.map(factsOf);
  const problems = await problemsOf(file, chain, flags);
  if (flags.json) console.log(toJson({ ok: problems.length === 0, certificates, problems }));
  else console.log([...certificates.map(describe), ...problems].join('\n\n'));
  if (problems.length > 0) process.exitCode = EXIT_FAILED;
}

/** Rethrows an error as `MisuseError`, for an unusable file that was named on the command line. */
export function asMisuse(cause: Error): never {
  throw new MisuseError(cause.message, { cause });
}

async function problemsOf(file: string, chain: Chain, { ca, key }: Flags): Promise<string[]> {
  const problems: string[] = [];
  const note = ({ subject }: X509Certificate, problem: string | null) => {
    if (problem !== null) problems.push(`the certificate ${quoted(subject)} ${problem}`);
  };
  const nowMs = Date.now();
  for (const one of chain) note(one, timeProblem([one], nowMs));
  if (ca !== undefined) {
    const authorities = new Authorities(await readCertificates(ca).catch(asMisuse));
    const signer = authorities.pathOf(chain, nowMs)?.at(-1);
    if (signer === undefined) note(chain[0], strangerProblem(chain[0], ca));
    else note(signer, timeProblem([signer], nowMs));
  }
  if (key !== undefined)
    await readPair(file, key).catch(({ message }: Error) => problems.push(message));
  return problems;
}

function factsOf(certificate: X509Certificate) {
  // Node returns undefined for an empty name.
  const oneLine = (name: string | undefined) => (name ?? '').replaceAll('\n', ', ');
  return {
    subject: oneLine(certificate.subject),
    names: certificate.subjectAltName?.split(', ') ?? [],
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
  return !certificate.ca && isFor(certificate, Use.client) && 'name' in named ? named.name : null;
}

function rolesOf(certificate: X509Certificate): string[] {
  if (certificate.ca) return ['ca'];
  if (!isFor(certificate, Use.client)) return [];
  const hasName = /(^|, )(DNS|IP Address):[^*]/.test(certificate.subjectAltName ?? '');
  return [
    ...(hasName && isFor(certificate, Use.server) ? ['server'] : []),
    ...(callerOf(certificate) !== null ? ['client'] : []),
  ];
}

function describe(facts: ReturnType<typeof factsOf>): string {
  const rows = {
    subject: facts.subject,
    names: facts.names.join(', ') || 'none',
    'good for':
      facts.goodFor.join(', ') || 'nothing here: docs/reference/access.md says what it needs',
    ...(facts.caller !== null && { 'as a client': facts.caller }),
    issuer: facts.issuer,
    valid: `${facts.validFrom} to ${facts.validUntil}`,
    'serial number': facts.serialNumber,
    'SHA-256': facts.sha256,
  };
  return table(
    Object.entries(rows).map(([name, text]) => [name, shortLine(text, VALUE_CHARS_MAX)]),
  );
}
