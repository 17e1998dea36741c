import { bucketOf } from '../../server/arbiter/objects.ts';
import {
  claimPromotion,
  type PromotionVerdict,
  readVerdict,
  type VerdictCallback,
} from '../../server/core/arbiter/claim.ts';
import type { Bucket } from '../../server/core/arbiter/records.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { Survivor } from '../../server/core/promotion/survivor.ts';

/**
 * How an operator overrides the arbiter (the tie-breaker between cities) in a forced failover: by
 * accepting that writes may be lost, or by not asking it at all.
 */
export type ArbiterOverride = 'accept_loss' | 'ignore_arbiter';

/**
 * Asks the arbiter (the S3 bucket that decides which city may continue) whether this stopped server
 * may found a new cluster. Returns null if there is no arbiter, or it is ignored. Throws
 * `arbiter_silent`, `city_went_on_alone` and `superseded`.
 */
export async function askArbiter(
  clusterId: string,
  survivor: Survivor,
  override: ArbiterOverride | undefined,
): Promise<PromotionVerdict | null> {
  if (survivor.topology.layout?.arbiter === undefined || override === 'ignore_arbiter') return null;
  const verdict = await withArbiter(survivor, (bucket, done) =>
    readVerdict(bucket, clusterId, survivor, done),
  );
  const mayLose = override === 'accept_loss' && verdict.newest?.says !== 'promoted';
  if (verdict.isClaimed || verdict.isLossless || mayLose) return verdict;
  throw refusalOf(survivor, verdict);
}

/**
 * Records a forced failover in the S3 bucket that breaks ties between cities (arbiter), which
 * fences the old cluster for good. Throws `arbiter_silent`, `city_went_on_alone` and `superseded`.
 */
export async function claimArbiter(
  clusterId: string,
  survivor: Survivor,
  acceptsLoss: boolean,
): Promise<void> {
  const verdict = await withArbiter(survivor, (bucket, done) =>
    claimPromotion(bucket, clusterId, survivor, acceptsLoss, done),
  );
  if (!verdict.isClaimed) throw refusalOf(survivor, verdict);
}

async function withArbiter(
  { topology }: Survivor,
  ask: (bucket: Bucket, done: VerdictCallback) => void,
): Promise<PromotionVerdict> {
  const { S3Objects } = await import('../../server/arbiter/s3-objects.ts');
  const objects = new S3Objects();
  try {
    return await new Promise((resolve, reject) =>
      ask(bucketOf(objects), (error, verdict) => (error ? reject(error) : resolve(verdict!))),
    );
  } catch (cause) {
    const { city } = topology.layout!.arbiter!;
    const text = `arbiter_silent: only the arbiter can tell whether ${city} goes on alone: ${(cause as Error).message}. Run this again, with the server's environment, once the bucket answers; if it is lost for good, make sure that ${city} stays down, and add --ignore-arbiter`;
    throw new EvenkeelError('arbiter_silent', text, { cause });
  } finally {
    objects.close();
  }
}

function refusalOf({ self, topology }: Survivor, { newest }: PromotionVerdict): EvenkeelError {
  const { url, city } = topology.layout!.arbiter!;
  if (newest?.says === 'promoted') {
    const text = `superseded: record ${newest.number} in ${url} promotes server ${newest.far}, and a second promotion would make two banks (split brain); use 'evenkeel salvage' on this folder`;
    return new EvenkeelError('superseded', text);
  }
  const said =
    newest?.says === 'alone'
      ? `record ${newest.number} in ${url} lets ${city} go on alone`
      : `${url} has not recorded that server ${self} has every commit`;
  const text = `city_went_on_alone: ${said}, so acknowledged writes may be missing here; start this server again, or, if ${city} is lost for good, add --accept-loss`;
  return new EvenkeelError('city_went_on_alone', text);
}
