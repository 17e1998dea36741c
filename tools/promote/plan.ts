import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { formatVerifierKey } from '../../ledger/audit/key.ts';
import {
  AuditKeys,
  bundleName,
  originOf,
  successorSecret,
} from '../../server/audit/signing/keys.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { successionEntry } from '../../server/core/promotion/successor.ts';
import { encodeRegistryEntry } from '../../server/core/registry/entry.ts';
import { makeNotice } from '../../server/node/promotion/notice.ts';
import { newClusterId } from '../../server/system/files/data-folder.ts';
import { PROMOTION_FILE } from '../../server/system/files/promoted-folder.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import type { SurvivorCheck } from './examine.ts';
import { confirmationOf, reportSchema, signReport } from './report.ts';

const planSchema = z.strictObject({
  report: reportSchema,
  /** The encoded first log entry of the new cluster's metadata Raft group. */
  succession: z.string(),
  /**
   * The text of the new cluster's secret file, from which audit-log keys are derived. Null if the
   * old cluster had none.
   */
  secret: z.string().nullable(),
});

/**
 * The content of promotion.json: every decision and random value of a forced failover (promotion),
 * so that a resumed run reaches the same result.
 */
export type PromotionPlan = z.output<typeof planSchema>;

export function makePlan(examined: SurvivorCheck, reason: string): PromotionPlan {
  const { findings, survivor, keys } = examined;
  const { formerClusterId, resendFrom, isLossless } = findings;
  const [clusterId, now] = [newClusterId(), new Date()];
  const generations = survivor.units.map(({ machine }) => machine.keyGeneration);
  const saltKeys =
    keys && generations.map((_, i) => keys.saltKey(originOf(formerClusterId, i + 1)));
  const secret = saltKeys && successorSecret(saltKeys, generations);
  // Sign with the key for audit exports, of the newest key rotation that all units have reached.
  const signer = (from: AuditKeys, id: string) =>
    from.logKey(bundleName(id), Math.min(...generations, from.generations - 1));
  const signers =
    keys === null
      ? []
      : [signer(keys, formerClusterId), signer(new AuditKeys(secret!, PROMOTION_FILE), clusterId)];
  const report = signReport(
    {
      ...findings,
      confirmation: confirmationOf(findings),
      clusterId,
      promotedAt: now.toISOString(),
      reason,
      keys: signers.map(formatVerifierKey),
    },
    signers,
  );
  const notice = { formerId: formerClusterId, successorId: clusterId, atMs: now.getTime() };
  const entry = successionEntry(survivor, {
    clusterId: formerClusterId,
    resendFrom,
    isLossless,
    events: findings.units.map((kept) => (isLossless ? kept.timestamp : kept.committedThrough)),
    peerAddresses: findings.formerServers.map(({ peerAddress }) => peerAddress),
    notice: makeNotice(notice, keys),
  });
  return { report, succession: Buffer.from(encodeRegistryEntry(entry)).toString(), secret };
}

/** Reads the plan of an unfinished promotion from a data folder. Returns null if there is none. */
export function readPlan(dataDir: string): PromotionPlan | null {
  const file = join(dataDir, PROMOTION_FILE);
  if (!existsSync(file)) return null;
  try {
    return planSchema.parse(readJsonFile(file));
  } catch (cause) {
    const text = `promotion_unfinished: ${file} can't be read; finish the promotion as the user and with the release that began it`;
    throw new EvenkeelError('promotion_unfinished', text, { cause });
  }
}
