import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg } from 'node:os';
import { posix } from 'node:path';

/** What the operating system tells a process. `read` gives an empty text for a missing file. */
export interface Machine {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly hostCores: number;
  /** The process may be scheduled on this many of them. */
  readonly allowedCores: number;
  readonly loadAverage: () => number;
  readonly read: (path: string) => string;
}

/** A group is crowded if a thread waits for a core during this percentage of the time. */
const PRESSURE_PERCENT_MIN = 20;
/** A group counts as crowded for this long after it was seen to be throttled. */
const THROTTLED_MS = 2_000;
const MOUNT = '/sys/fs/cgroup';

/** The processor time that this process has, within its control group of version 1 or 2. */
export class Cpu {
  readonly #machine: Machine;
  readonly #ownFolder: string;
  /** The lowest quota of the group and its ancestors. */
  readonly #quota: { readonly folder: string; readonly cores: number } | undefined;
  #throttled = { periods: Number.NaN, lookedMs: -Infinity, roseMs: -Infinity };

  constructor(machine: Machine = thisMachine()) {
    this.#machine = machine;
    const folders = groupFolders(machine.read('/proc/self/cgroup'));
    this.#ownFolder = folders[0]!;
    this.#quota = folders
      .map((folder) => ({ folder, cores: quotaOf(machine, folder) }))
      .filter(({ cores }) => cores > 0)
      .sort((a, b) => a.cores - b.cores)[0];
  }

  /**
   * The cores that are set aside for the process, rounded up. A request in Kubernetes can't be told
   * from the group's weight, which runtimes compute in different ways, so the manifest passes it in.
   */
  get cores(): number {
    const request = Number(this.#machine.env.CPU_REQUEST);
    return Math.ceil(Math.min(this.#coresMax, request > 0 ? request : Infinity));
  }

  /** Tells whether threads have to wait for a core. Throttling is seen from one call to the next. */
  isCrowded(nowMs: number): boolean {
    const { hostCores, allowedCores, loadAverage, read } = this.#machine;
    if (loadAverage() > hostCores) return true;
    if (this.#coresMax >= hostCores) return false;
    // The host's load says nothing of a process that is confined to a part of it.
    const pressure = /^some avg10=([\d.]+)/.exec(read(`${this.#ownFolder}/cpu.pressure`));
    if (pressure !== null) return Number(pressure[1]) >= PRESSURE_PERCENT_MIN;
    if (this.#quota === undefined) return loadAverage() > allowedCores;
    return this.#wasThrottled(this.#quota.folder, nowMs);
  }

  get #coresMax(): number {
    return Math.min(this.#machine.allowedCores, this.#quota?.cores ?? Infinity);
  }

  #wasThrottled(folder: string, nowMs: number): boolean {
    const periods = Number(
      /^nr_throttled (\d+)/m.exec(this.#machine.read(`${folder}/cpu.stat`))?.[1],
    );
    const before = this.#throttled;
    const hasRisen = periods > before.periods && nowMs - before.lookedMs < THROTTLED_MS;
    this.#throttled = { periods, lookedMs: nowMs, roseMs: hasRisen ? nowMs : before.roseMs };
    return nowMs - this.#throttled.roseMs < THROTTLED_MS;
  }
}

/** Lists the folders of the group and its ancestors. A container may see its group as the last. */
function groupFolders(membership: string): string[] {
  const version1 = /^\d+:(?:[^:]*,)?cpu(?:,[^:]*)?:(\/.*)$/m.exec(membership)?.[1];
  const mount = version1 === undefined ? MOUNT : `${MOUNT}/cpu`;
  const names = (version1 ?? /^0::(\/.*)$/m.exec(membership)?.[1] ?? '').split('/').filter(Boolean);
  return [...names.map((_, up) => posix.join(mount, ...names.slice(0, names.length - up))), mount];
}

/** Gives a group's quota in cores, and no positive number if it has none. */
function quotaOf({ read }: Machine, folder: string): number {
  const text =
    read(`${folder}/cpu.max`) ||
    `${read(`${folder}/cpu.cfs_quota_us`)} ${read(`${folder}/cpu.cfs_period_us`)}`;
  const [quota, period] = text.trim().split(/\s+/);
  return Number(quota) / Number(period);
}

function thisMachine(): Machine {
  const read = (path: string): string => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      return ''; // There are no control groups, or the kernel lacks this figure.
    }
  };
  // Node rounds a quota down, so it is asked only where the kernel does not list the cores.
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
