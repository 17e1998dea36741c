import { dateIn } from '../../bank/basics/dates.ts';
import { type Charter, closeDay, type Day, type Institution } from '../../bank/index.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { charterOf } from '../day/plan.ts';
import type { OnClusterOptions } from '../on-cluster.ts';
import { serversCpuSeconds } from '../usage.ts';

/** The cluster, client and progress callbacks on which the loan benchmarks run. */
export interface LoanBench extends Pick<OnClusterOptions, 'progress' | 'onWait' | 'signal'> {
  readonly cluster: LocalCluster;
  readonly client: EvenkeelClient;
}

/** CPU time in ms of this process (`own`), which runs the bank library, and of all servers. */
export interface CpuTime {
  readonly own: number;
  readonly servers: number;
}

export async function cpuOf({ cluster }: LoanBench, work: () => Promise<void>): Promise<CpuTime> {
  const [own, servers] = [process.cpuUsage(), serversCpuSeconds(cluster)];
  await work();
  const { user, system } = process.cpuUsage(own);
  return { own: (user + system) / 1_000, servers: (serversCpuSeconds(cluster) - servers) * 1_000 };
}

/**
 * Returns the total CPU time of `rounds` divided by `count`, the number of operations that they did
 * together.
 */
export function cpuOfOne(rounds: readonly CpuTime[], count: number): CpuTime {
  const share = (part: keyof CpuTime) => rounds.reduce((sum, cpu) => sum + cpu[part], 0) / count;
  return { own: share('own'), servers: share('servers') };
}

/**
 * Returns the charter of an institution that starts on the 1st of a month, early enough to run
 * through `days` business days before today.
 */
export function charterFor(name: string, ledger: number, days: number): Charter {
  const charter = charterOf(days, dateIn('UTC', Date.now()));
  return { ...charter, ledger: { ...charter.ledger, number: ledger, currency: name } };
}

export async function closeThrough(institutions: readonly Institution[], day: Day): Promise<void> {
  await closeDay(institutions, { day, withMissed: true, nowMs: Date.now() });
}
