import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const PERIOD_US = 100_000;

/**
 * Folder and quota files of Linux cgroups v1 and v2. A machine uses one of the two for CPU limits.
 */
const KINDS = [
  {
    folder: '/sys/fs/cgroup/cpu',
    limits: (us: number) => ({ 'cpu.cfs_period_us': `${PERIOD_US}`, 'cpu.cfs_quota_us': `${us}` }),
  },
  { folder: '/sys/fs/cgroup', limits: (us: number) => ({ 'cpu.max': `${us} ${PERIOD_US}` }) },
];

/**
 * Limits a set of processes to a total of `cores`, such as 0.4, with a Linux cgroup. Needs the
 * right to create cgroups, which root has.
 */
export class CpuQuota {
  readonly #folder: string;
  readonly #pids: readonly number[];

  constructor(cores: number, pids: readonly number[]) {
    this.#pids = pids;
    const problems: string[] = [];
    for (const { folder, limits } of KINDS) {
      const own = join(folder, `evenkeel-bench-${process.pid}`);
      try {
        mkdirSync(own);
        for (const [file, text] of Object.entries(limits(Math.round(cores * PERIOD_US)))) {
          writeFileSync(join(own, file), text, { flag: 'r+' });
        }
        move(pids, own);
        this.#folder = own;
        return;
      } catch (error) {
        problems.push((error as Error).message);
        removeIfThere(own);
      }
    }
    throw new RangeError(
      `--cores needs Linux control groups, and permission to create one; run it as root: ${problems.join('; ')}`,
    );
  }

  /** Lifts the limit and deletes the cgroup. */
  remove(): void {
    move(this.#pids, dirname(this.#folder));
    removeIfThere(this.#folder);
  }
}

function move(pids: readonly number[], folder: string): void {
  for (const pid of pids) writeFileSync(join(folder, 'cgroup.procs'), `${pid}`);
}

function removeIfThere(folder: string): void {
  try {
    rmdirSync(folder);
  } catch {
    // The folder was never created.
  }
}
