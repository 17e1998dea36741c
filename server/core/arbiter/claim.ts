import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { Topology } from '../topology.ts';
import { type ArbiterRecord, ArbiterRecords, type Bucket, type RecordCallback } from './records.ts';

/**
 * Whether a surviving server can found a new cluster without losing commits (promotion), according
 * to the newest record in the arbiter's tie-breaker bucket.
 */
export interface PromotionVerdict {
  /**
   * Whether the surviving server has every commit. If so, the other city can commit nothing more
   * while this server is stopped.
   */
  readonly isLossless: boolean;
  /**
   * Whether the arbiter's newest record already names this server as the one that continues as a
   * new cluster.
   */
  readonly isClaimed: boolean;
  readonly newest: ArbiterRecord | null;
}

export type VerdictCallback = (error: Error | null, verdict: PromotionVerdict | null) => void;

/**
 * The surviving server that is to found a new cluster after the loss of a city. Its topology must
 * have an arbiter (tie-breaker bucket).
 */
interface Claimant {
  readonly self: ServerId;
  readonly topology: Topology;
  readonly registryMemberships: readonly Membership[];
}

/**
 * Maximum number of attempts to record a failover in the arbiter's bucket while other writers keep
 * winning the race for the next record.
 */
const CLAIMS_MAX = 8;

/**
 * Reads the arbiter's bucket, and reports whether a failover to the surviving server (`claimant`)
 * would lose commits. Writes nothing.
 */
export function readVerdict(
  bucket: Bucket,
  cluster: string,
  claimant: Claimant,
  done: VerdictCallback,
): void {
  const records = new ArbiterRecords(bucket, cluster, claimant.topology.layout!.arbiter!);
  records.findFromWaiver(waiverOf(claimant), (error, newest) =>
    done(error, error === null ? verdictOf(claimant, newest) : null),
  );
}

/**
 * Records in the arbiter's bucket that the surviving server (`claimant`) continues as a new
 * cluster, unless acknowledged writes may be lost and `acceptsLoss` is false. The server must be
 * stopped. After an error the record may or may not exist; a repeated call finds out.
 */
export function claimPromotion(
  bucket: Bucket,
  cluster: string,
  claimant: Claimant,
  acceptsLoss: boolean,
  done: VerdictCallback,
): void {
  const records = new ArbiterRecords(bucket, cluster, claimant.topology.layout!.arbiter!);
  let claims = 0;
  const claim: RecordCallback = (error, newest) => {
    if (error !== null) return done(error, null);
    const verdict = verdictOf(claimant, newest);
    if (newest?.says === 'promoted' || !(verdict.isLossless || acceptsLoss))
      return done(null, verdict);
    claims += 1;
    if (claims > CLAIMS_MAX) return done(new Error('it refuses every new record'), null);
    const after = verdict.isLossless ? 'both' : 'alone';
    records.append(newest, { says: 'promoted', far: claimant.self, after }, claim);
  };
  records.findFromWaiver(waiverOf(claimant), claim);
}

function waiverOf({ registryMemberships }: Claimant): number {
  return registryMemberships[0]?.waiver ?? 0;
}

function verdictOf({ self }: Claimant, newest: ArbiterRecord | null): PromotionVerdict {
  const isOwn = newest?.far === self;
  return {
    isLossless: isOwn && (newest.after ?? newest.says) === 'both',
    isClaimed: isOwn && newest.says === 'promoted',
    newest,
  };
}
