import { SEAL_EVERY_SECONDS } from '../settle.ts';
import { type ThreadUsage, threadUsageBy } from '../threads.ts';
import type { Usage } from './processes.ts';
import type { Run } from './report.ts';

/** What a system has used up to a moment. */
export interface Reading extends Usage {
  readonly atMs: number;
  readonly threads: ThreadUsage | undefined;
}

export interface Readings {
  readonly before: Reading;
  readonly settled: Reading;
  /** A system without seals has none. */
  readonly sealed: Reading | null;
}

/** Counts all until the system had settled, and of the seal the share that falls on a run so long. */
export function counted(
  { before, settled, sealed }: Readings,
  seconds: number,
): Pick<Run, keyof Usage | 'settledSeconds' | 'seal' | 'threads'> {
  const share = seconds / SEAL_EVERY_SECONDS;
  const used = (of: (reading: Reading) => number): number =>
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
