import { hash } from 'node:crypto';
import { z } from 'zod';
import type { SignerKey, VerifierKey } from '../../ledger/audit/key.ts';
import { parseSignature, signatureLine, signersOf, signText } from '../../ledger/audit/note.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';

const CONFIRMATION_DIGITS = 12;

const clusterId = z.string().regex(/^[0-9a-f]{32}$/);
/** Timestamps in ns and ids pass 2^53, so they are written as decimal digits. */
const digits = z.string().regex(/^\d{1,39}$/);
const count = z.int().min(0);

/** What a promotion finds in the survivor's files. It depends on no clock and no chance. */
const findingsSchema = z.object({
  formerClusterId: clusterId,
  server: z.int().min(1),
  zone: z.string(),
  city: z.string(),
  /** The former cluster's commit rule. */
  survives: z.enum(['zone', 'city']),
  /** The former cluster's arbiter, and whether it vouched for this server, did not, or was not asked. */
  arbiter: z.object({ url: z.string(), says: z.enum(['both', 'alone', 'ignored']) }).optional(),
  /** These and the fields of `units` are those of `Cut`. */
  isLossless: z.boolean(),
  resendFrom: digits,
  units: z.array(
    z.object({
      unit: z.int().min(1),
      index: count,
      timestamp: digits,
      committedThrough: digits,
      entriesCutOff: count,
      openCrossings: count,
      /** The digest of the unit's machine at `index`. */
      digest: z.string(),
      /** Imports bear timestamps of their own, so these two say where they are cut. */
      lastRowTimestamp: digits,
      accounts: count,
      /** The survivor's log ended with this entry. */
      logIndex: count,
      logTerm: count,
    }),
  ),
  missingLedgers: z.array(count),
  partialAccounts: z.array(digits),
  /** Counts the lines of cut-off.jsonl, and has its SHA-256. */
  cutOff: z.object({ requests: count, sha256: z.string() }),
  /** All other servers of the former cluster. */
  formerServers: z.array(
    z.object({
      id: z.int().min(1),
      zone: z.string(),
      city: z.string(),
      address: z.string(),
      peerAddress: z.string(),
    }),
  ),
  /** Without an audit secret nothing is signed, and no former server stops by itself. */
  hasSecret: z.boolean(),
  /** The newest checkpoint of the former log of epochs that the survivor has, as a signed note. */
  formerCheckpoint: z.string().nullable(),
});

const unsignedSchema = findingsSchema.extend({
  confirmation: z.string(),
  /** The successor's id. */
  clusterId,
  promotedAt: z.iso.datetime(),
  reason: z.string(),
  /** The verifier keys of `signatures`. Only a policy tells that they are the bank's. */
  keys: z.array(z.string()),
});

export const reportSchema = unsignedSchema.extend({
  /** Lines of a signed note, by the keys for bundles of the former cluster and of the successor. */
  signatures: z.array(z.string()),
});

export type Findings = z.output<typeof findingsSchema>;
export type UnsignedReport = z.output<typeof unsignedSchema>;
/** The record of one promotion. */
export type Report = z.output<typeof reportSchema>;

export function confirmationOf(findings: Findings): string {
  const text = JSON.stringify(findingsSchema.parse(findings));
  return hash('sha256', text).slice(0, CONFIRMATION_DIGITS);
}

export function signReport(report: UnsignedReport, keys: readonly SignerKey[]): Report {
  const signatures = keys.map((key) => signatureLine(signText(signedText(report), key)).trimEnd());
  return { ...unsignedSchema.parse(report), signatures };
}

/** Gives those of the keys that have signed. Throws `bad_signature` if the report was changed. */
export function signersOfReport(report: Report, keys: readonly VerifierKey[]): VerifierKey[] {
  const note = { text: signedText(report), signatures: report.signatures.map(parseSignature) };
  return signersOf(note, keys).map(({ key }) => key);
}

/** Reads report.json, or what `promote --confirm --json` has printed. Throws `bad_report`. */
export function readReport(file: string): Report {
  try {
    return reportSchema.parse(readJsonFile(file));
  } catch (cause) {
    const text = `bad_report: ${file} is not the report of a finished promotion (${whyUnread(cause)}); that is former-cluster-ID/report.json in the promoted server's data folder`;
    throw new EvenkeelError('bad_report', text, { cause });
  }
}

/** The parser's message quotes the file, which may be the audit secret that lies beside the report. */
function whyUnread(cause: unknown): string {
  if (cause instanceof SyntaxError) return 'it is not JSON';
  if (!(cause instanceof z.ZodError)) return (cause as Error).message;
  return `${cause.issues[0]!.path.join('.') || 'its content'} is missing or wrong`;
}

/** Parsing puts the fields into the order of the schema. */
function signedText(report: UnsignedReport): string {
  return `evenkeel promotion v1\n${hash('sha256', JSON.stringify(unsignedSchema.parse(report)))}\n`;
}
