import { SEAL_EVERY_SECONDS } from '../settle.ts';
import { type ThreadUsage, threadUsageBy } from '../threads.ts';
import type { CpuUsage } from './processes.ts';
import type { PeerRun } from './report.ts';

/** The cumulative CPU usage of a compared system at the time `atMs`. */
export interface UsageSample extends CpuUsage {
  readonly atMs: number;
  readonly threads: ThreadUsage | undefined;
}

export interface RunSamples {
  readonly before: UsageSample;
  readonly settled: UsageSample;
  /**
   * Usage after the epoch seal that followed the run. Null for systems other than Evenkeel, which
   * have no seals.
   */
  readonly sealed: UsageSample | null;
}

/**
 * Returns the time and CPU usage to charge to a run of `seconds`: everything until its deferred
 * work was done, plus the epoch seal prorated by `seconds` / SEAL_EVERY_SECONDS.
 */
export function runUsage(
  { before, settled, sealed }: RunSamples,
  seconds: number,
): Pick<PeerRun, keyof CpuUsage | 'settledSeconds' | 'seal' | 'threads'> {
  const share = seconds / SEAL_EVERY_SECONDS;
  const used = (of: (sample: UsageSample) => number): number =>
    of(settled) - of(before) + share * (of(sealed ?? settled) - of(settled));
  return {
    settledSeconds: used(({ atMs }) => atMs) / 1_000,
    serverCpuUs: used(({ serverCpuUs }) => serverCpuUs),
    clientCpuUs: used(({ clientCpuUs }) => clientCpuUs),
    ...(sealed && {
      seal: {
        seconds: (sealed.atMs - settled.atMs) / 1_000,
        serverCpuUs: sealed.serverCpuUs - settled.serverCpuUs,
        share,
      },
    }),
    ...(before.threads && {
      threads: threadUsageBy((field) => used(({ threads }) => threads![field])),
    }),
  };
}
