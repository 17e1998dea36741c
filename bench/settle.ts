import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerViews } from '../live/checks/views.ts';
import type { LocalCluster } from '../live/cluster/local-cluster.ts';
import { until } from '../live/until.ts';
import { SETTLE_MS_MAX } from './on-cluster.ts';
import { serversCpuSeconds } from './usage.ts';

/** The servers' default interval between epoch seals (balance snapshots). */
export const SEAL_EVERY_SECONDS = 600;
/**
 * Audit settings that put the periodic epoch seal off for a day, for benchmarks that take and time
 * seals themselves.
 */
export const NO_TIMED_SEALS = { sealMs: 86_400_000 };
/** Time to wait until the audit logs have noticed the books' last commit: twice what that takes. */
const NOTICE_MS = 100;
const UNSIGNED = /^evenkeel_audit_(?:behind_transfers|unsigned_seconds)\b.* (?!0$)\S+$/m;

/**
 * Waits until every server has written its books and has a signed audit checkpoint that covers
 * them. Takes no epoch seal. The servers must serve metrics.
 */
export async function awaitIdle(cluster: LocalCluster, views: ServerViews): Promise<void> {
  await views.untilCaughtUp(SETTLE_MS_MAX);
  await sleep(NOTICE_MS);
  for (const { plan } of cluster.servers) {
    await until(`a checkpoint on server ${plan.id}`, SETTLE_MS_MAX, async () => {
      const answer = await fetch(`http://${plan.config.metricsListen}/metrics`);
      return answer.ok && !UNSIGNED.test(await answer.text());
    });
  }
}

/**
 * Waits for all background work after a run of `seconds`, then takes an epoch seal (balance
 * snapshot). Returns:
 * - `cpuSeconds`: the servers' CPU time so far, with the seal prorated by `seconds` /
 *   SEAL_EVERY_SECONDS;
 * - `auditMs`: the time from when the books had caught up until everything was sealed and signed.
 */
export async function settleAndSeal(
  cluster: LocalCluster,
  views: ServerViews,
  seconds: number,
): Promise<{ readonly cpuSeconds: number; readonly auditMs: number }> {
  await views.untilCaughtUp(SETTLE_MS_MAX);
  const caughtUpMs = performance.now();
  await awaitIdle(cluster, views);
  const settled = serversCpuSeconds(cluster);
  await cluster.seal(SETTLE_MS_MAX);
  const seal = serversCpuSeconds(cluster) - settled;
  const cpuSeconds = settled + (seal * seconds) / SEAL_EVERY_SECONDS;
  return { cpuSeconds, auditMs: performance.now() - caughtUpMs };
}
