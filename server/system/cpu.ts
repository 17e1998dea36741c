import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg } from 'node:os';
import { posix } from 'node:path';

/**
 * The operating system's CPU information, injectable for tests. `read` returns '' for a missing
 * file.
 */
export interface HostInfo {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly hostCores: number;
  /** Number of cores in the process's CPU affinity mask. */
  readonly allowedCores: number;
  readonly loadAverage: () => number;
  readonly read: (path: string) => string;
}

/**
 * CPU pressure (Linux PSI: percent of the time in which some thread waits for a core) from which a
 * cgroup counts as contended.
 */
const PRESSURE_PERCENT_MIN = 20;
/** How long a cgroup counts as contended after it was seen to be throttled. */
const THROTTLED_MS = 2_000;
const MOUNT = '/sys/fs/cgroup';

/**
 * Reports the CPU available to this process, and whether it is contended, under cgroup v1 or v2.
 */
export class Cpu {
  readonly #host: HostInfo;
  readonly #ownFolder: string;
  /**
   * The lowest CPU quota among the process's cgroup and its ancestors, or undefined if there is
   * none.
   */
  readonly #quota: { readonly folder: string; readonly cores: number } | undefined;
  #throttled = { periods: Number.NaN, checkedMs: -Infinity, roseMs: -Infinity };

  constructor(host: HostInfo = thisHost()) {
    this.#host = host;
    const folders = groupFolders(host.read('/proc/self/cgroup'));
    this.#ownFolder = folders[0]!;
    this.#quota = folders
      .map((folder) => ({ folder, cores: quotaOf(host, folder) }))
      .filter(({ cores }) => cores > 0)
      .sort((a, b) => a.cores - b.cores)[0];
  }

  /**
   * The cores available to the process, rounded up. A Kubernetes CPU request comes from the
   * variable CPU_REQUEST, because runtimes derive the cgroup's weight from it in different ways.
   */
  get cores(): number {
    const request = Number(this.#host.env.CPU_REQUEST);
    return Math.ceil(Math.min(this.#coresMax, request > 0 ? request : Infinity));
  }

  /**
   * Whether threads have to wait for a core. Throttling is detected by comparison with the previous
   * call.
   */
  isContended(nowMs: number): boolean {
    const { hostCores, allowedCores, loadAverage, read } = this.#host;
    if (loadAverage() > hostCores) return true;
    if (this.#coresMax >= hostCores) return false;
    // The host's load says nothing about a process that is confined to a part of it.
    const pressure = /^some avg10=([\d.]+)/.exec(read(`${this.#ownFolder}/cpu.pressure`));
    if (pressure !== null) return Number(pressure[1]) >= PRESSURE_PERCENT_MIN;
    if (this.#quota === undefined) return loadAverage() > allowedCores;
    return this.#wasThrottled(this.#quota.folder, nowMs);
  }

  get #coresMax(): number {
    return Math.min(this.#host.allowedCores, this.#quota?.cores ?? Infinity);
  }

  #wasThrottled(folder: string, nowMs: number): boolean {
    const periods = Number(/^nr_throttled (\d+)/m.exec(this.#host.read(`${folder}/cpu.stat`))?.[1]);
    const before = this.#throttled;
    const hasRisen = periods > before.periods && nowMs - before.checkedMs < THROTTLED_MS;
    this.#throttled = { periods, checkedMs: nowMs, roseMs: hasRisen ? nowMs : before.roseMs };
    return nowMs - this.#throttled.roseMs < THROTTLED_MS;
  }
}

/**
 * Returns the folders of the process's cgroup and its ancestors, innermost first. A container may
 * see its own cgroup as the root.
 */
function groupFolders(membership: string): string[] {
  const version1 = /^\d+:(?:[^:]*,)?cpu(?:,[^:]*)?:(\/.*)$/m.exec(membership)?.[1];
  const mount = version1 === undefined ? MOUNT : `${MOUNT}/cpu`;
  const names = (version1 ?? /^0::(\/.*)$/m.exec(membership)?.[1] ?? '').split('/').filter(Boolean);
  return [...names.map((_, up) => posix.join(mount, ...names.slice(0, names.length - up))), mount];
}

/** Returns a cgroup's CPU quota in cores, or NaN or a negative number if it has none. */
function quotaOf({ read }: HostInfo, folder: string): number {
  const text =
    read(`${folder}/cpu.max`) ||
    `${read(`${folder}/cpu.cfs_quota_us`)} ${read(`${folder}/cpu.cfs_period_us`)}`;
  const [quota, period] = text.trim().split(/\s+/);
  return Number(quota) / Number(period);
}

function thisHost(): HostInfo {
  const read = (path: string): string => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      return ''; // There are no cgroups, or the kernel lacks this file.
    }
  };
  // Node rounds a quota down, so use its count only if the kernel doesn't list the cores.
  const mask = /^Cpus_allowed:\s*(\S+)/m.exec(read('/proc/self/status'))?.[1]?.replaceAll(',', '');
  const hostCores = cpus().length || availableParallelism();
  const allowed =
    mask === undefined
      ? availableParallelism()
      : BigInt(`0x${mask}`).toString(2).replaceAll('0', '').length;
  return {
    env: process.env,
    hostCores,
    allowedCores: Math.min(allowed, hostCores),
    loadAverage: () => loadavg()[0]!,
    read,
  };
}
