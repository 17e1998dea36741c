import { setTimeout as sleep } from 'node:timers/promises';
import type { Views } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { SETTLE_MS_MAX } from './on-cluster.ts';
import { serversCpuSeconds } from './usage.ts';

/** Servers seal this often by default. */
export const SEAL_EVERY_SECONDS = 600;
/** A bench times a seal itself, so the servers' timer must not add one. */
export const NO_TIMED_SEALS = { sealMs: 86_400_000 };
/** An audit log hears of a commit of the books within half of this time. */
const NEWS_MS = 100;
const UNSIGNED = /^evenkeel_audit_(?:behind_transfers|unsigned_seconds)\b.* (?!0$)\S+$/m;

/**
 * Waits until every server has written its books, and has a signed checkpoint of all that is in
 * them. It takes no seal. The servers must have metrics.
 */
export async function settle(cluster: LocalCluster, views: Views): Promise<void> {
  await views.untilLevel(SETTLE_MS_MAX);
  await sleep(NEWS_MS);
  for (const { plan } of cluster.servers) {
    await until(`a checkpoint on server ${plan.id}`, SETTLE_MS_MAX, async () => {
      const answer = await fetch(`http://${plan.config.metricsListen}/metrics`);
      return answer.ok && !UNSIGNED.test(await answer.text());
    });
  }
}

/**
 * Settles and seals after a run of so many seconds. Gives the servers' CPU seconds so far, of which
 * the seal counts at the run's share, and the time from level books until all was sealed and signed.
 */
export async function settleAndSeal(
  cluster: LocalCluster,
  views: Views,
  seconds: number,
): Promise<{ readonly cpuSeconds: number; readonly auditMs: number }> {
  await views.untilLevel(SETTLE_MS_MAX);
  const levelMs = performance.now();
  await settle(cluster, views);
  const settled = serversCpuSeconds(cluster);
  await cluster.seal(SETTLE_MS_MAX);
  const seal = serversCpuSeconds(cluster) - settled;
  const cpuSeconds = settled + (seal * seconds) / SEAL_EVERY_SECONDS;
  return { cpuSeconds, auditMs: performance.now() - levelMs };
}
