import { hash } from 'node:crypto';
import { z } from 'zod';
import type { SignerKey, VerifierKey } from '../../ledger/audit/key.ts';
import { parseSignature, signatureLine, signersOf, signText } from '../../ledger/audit/note.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';

const CONFIRMATION_DIGITS = 12;

const clusterId = z.string().regex(/^[0-9a-f]{32}$/);
/** Schema of a decimal string, for ids and ns timestamps, which exceed 2^53. */
const digits = z.string().regex(/^\d{1,39}$/);
const count = z.int().min(0);

/**
 * What a forced failover (promotion) finds in the surviving server's files. It is deterministic, so
 * its hash can serve as the operator's confirmation code.
 */
const findingsSchema = z.object({
  formerClusterId: clusterId,
  server: z.int().min(1),
  zone: z.string(),
  city: z.string(),
  /**
   * Whether a commit in the failed cluster had to survive the loss of a zone or of a whole city.
   */
  survives: z.enum(['zone', 'city']),
  /**
   * The failed cluster's tie-breaker between cities (arbiter), if it had one. `says` is whether it
   * confirmed that this server has every commit (`both`), did not (`alone`), or was not asked.
   */
  arbiter: z.object({ url: z.string(), says: z.enum(['both', 'alone', 'ignored']) }).optional(),
  /** Whether the surviving server is certain to have every acknowledged write. */
  isLossless: z.boolean(),
  /**
   * The timestamp (ns) from which clients must resend their writes. Everything acknowledged earlier
   * survives the failover.
   */
  resendFrom: digits,
  /**
   * How much of each shard (unit) survives the failover. `index` is its last Raft log entry that is
   * kept. `PromotionCut` documents the fields up to `openCrossings`.
   */
  units: z.array(
    z.object({
      unit: z.int().min(1),
      index: count,
      timestamp: digits,
      committedThrough: digits,
      entriesCutOff: count,
      openCrossings: count,
      /** The digest of the unit's state machine at log index `index`. */
      digest: z.string(),
      /**
       * Booking time (ns) of the last transfer that survives the failover. `accounts` is the number
       * of accounts that survive. Unlike `timestamp`, the two also show where the data ends after
       * an import, which brings its own timestamps.
       */
      lastRowTimestamp: digits,
      accounts: count,
      /**
       * Index of the last entry in the surviving server's log, including entries that were cut off.
       */
      logIndex: count,
      logTerm: count,
    }),
  ),
  missingLedgers: z.array(count),
  partialAccounts: z.array(digits),
  /**
   * The number of lines and the SHA-256 of cut-off.jsonl, which lists the requests that the
   * promotion drops.
   */
  cutOff: z.object({ requests: count, sha256: z.string() }),
  /** The failed cluster's servers, except the surviving one. */
  formerServers: z.array(
    z.object({
      id: z.int().min(1),
      zone: z.string(),
      city: z.string(),
      address: z.string(),
      peerAddress: z.string(),
    }),
  ),
  /**
   * Whether the cluster has a secret for audit-log signing keys. Without one the report is
   * unsigned, and old servers that return can't be told to stop.
   */
  hasSecret: z.boolean(),
  /**
   * The surviving server's newest signed checkpoint of the old cluster's cluster-wide audit log, or
   * null.
   */
  formerCheckpoint: z.string().nullable(),
});

const unsignedSchema = findingsSchema.extend({
  confirmation: z.string(),
  /** The id of the new cluster that the failover creates. */
  clusterId,
  promotedAt: z.iso.datetime(),
  reason: z.string(),
  /**
   * The public keys that verify `signatures`. Only an auditor's policy file proves that they are
   * the bank's.
   */
  keys: z.array(z.string()),
});

export const reportSchema = unsignedSchema.extend({
  /**
   * Signature lines in C2SP signed-note format, by the keys with which the old and the new cluster
   * sign audit exports.
   */
  signatures: z.array(z.string()),
});

export type PromotionFindings = z.output<typeof findingsSchema>;
export type UnsignedReport = z.output<typeof unsignedSchema>;
/** The signed record (report.json) of one forced failover after a disaster. */
export type PromotionReport = z.output<typeof reportSchema>;

/** Returns the code with which an operator confirms a promotion: a short hash of its findings. */
export function confirmationOf(findings: PromotionFindings): string {
  const text = JSON.stringify(findingsSchema.parse(findings));
  return hash('sha256', text).slice(0, CONFIRMATION_DIGITS);
}

export function signReport(report: UnsignedReport, keys: readonly SignerKey[]): PromotionReport {
  const signatures = keys.map((key) => signatureLine(signText(signedText(report), key)).trimEnd());
  return { ...unsignedSchema.parse(report), signatures };
}

/**
 * Returns those of `keys` that have signed the promotion report. Throws `bad_signature` if the
 * report was changed.
 */
export function signersOfReport(
  report: PromotionReport,
  keys: readonly VerifierKey[],
): VerifierKey[] {
  const note = { text: signedText(report), signatures: report.signatures.map(parseSignature) };
  return signersOf(note, keys).map(({ key }) => key);
}

/**
 * Reads a promotion's report.json, or the output of `promote --confirm --json`. Throws
 * `bad_report`.
 */
export function readReport(file: string): PromotionReport {
  try {
    return reportSchema.parse(readJsonFile(file));
  } catch (cause) {
    const text = `bad_report: ${file} is not the report of a finished promotion (${whyUnread(cause)}); give former-cluster-ID/report.json in the promoted server's data folder`;
    throw new EvenkeelError('bad_report', text, { cause });
  }
}

/**
 * Says why a report could not be read. It avoids the JSON parser's message, which quotes the file:
 * the user may have named the audit secret by mistake.
 */
function whyUnread(cause: unknown): string {
  if (cause instanceof SyntaxError) return 'it is not JSON';
  if (!(cause instanceof z.ZodError)) return (cause as Error).message;
  return `${cause.issues[0]!.path.join('.') || 'its content'} is missing or wrong`;
}

/**
 * Returns the text that a report's signatures cover. Parsing puts the fields into the schema's
 * order, which makes it canonical.
 */
function signedText(report: UnsignedReport): string {
  return `evenkeel promotion v1\n${hash('sha256', JSON.stringify(unsignedSchema.parse(report)))}\n`;
}
