import { availableParallelism } from 'node:os';
import { expect, it } from 'vitest';
import { Cpu, type HostInfo } from './cpu.ts';

type Files = Record<string, string>;

/** The host has 64 cores. The names of `files` count from /sys/fs/cgroup. */
function cpuOf(groups: string, files: Files, more: Partial<HostInfo> = {}): Cpu {
  const read = (path: string) =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  return new Cpu({
    env: {},
    hostCores: 64,
    allowedCores: 64,
    loadAverage: () => 10,
    read,
    ...more,
  });
}

const QUOTA = { 'cpu.max': '200000 100000\n' };
const V1 = '4:cpuset:/\n3:cpu,cpuacct:/docker/1\n0::/\n';
const v1Quota = (us: number): Files => ({
  'cpu/cpu.cfs_quota_us': `${us}\n`,
  'cpu/cpu.cfs_period_us': '100000\n',
});

it.each<[string, number, string, Files, Partial<HostInfo>?]>([
  ['no control group', 64, '', {}],
  ['no quota', 64, '0::/\n', { 'cpu.max': 'max 100000\n' }],
  ['no quota in version 1', 64, V1, v1Quota(-1)],
  ['a quota in version 1', 3, V1, v1Quota(250_000)],
  ["an ancestor's quota", 4, '0::/a/b\n', { 'a/b/cpu.max': '8 1\n', 'a/cpu.max': '4 1\n' }],
  ['fewer cores than its quota', 1, '0::/\n', QUOTA, { allowedCores: 1 }],
  ['a request and no limit', 2, '0::/\n', {}, { env: { CPU_REQUEST: '2' } }],
  ['a limit and no request', 2, '0::/\n', QUOTA, { env: { CPU_REQUEST: '0' } }],
])('counts the cores of a process with %s as %i', (_, cores, groups, files, more) => {
  expect(cpuOf(groups, files, more).cores).toBe(cores);
});

it('finds the cores of this process', () => {
  // Node rounds a quota down, and does not find every one.
  expect(new Cpu().cores).toBeGreaterThanOrEqual(1);
  expect(new Cpu().cores).toBeLessThanOrEqual(availableParallelism() + 1);
});

it("compares the host's load with the host's cores", () => {
  expect(cpuOf('0::/\n', QUOTA).isContended(0)).toBe(false);
  expect(cpuOf('0::/\n', {}).isContended(0)).toBe(false);
  expect(cpuOf('0::/\n', {}, { loadAverage: () => 65 }).isContended(0)).toBe(true);
});

it.each([
  ['1.50', false],
  ['35.00', true],
])('takes a pressure of %s percent in a confined cgroup as contended: %s', (percent, isCrowded) => {
  const files = { 'a/cpu.pressure': `some avg10=${percent} avg60=0.00 avg300=0.00 total=9\n` };
  expect(cpuOf('0::/a\n', files, { allowedCores: 2 }).isContended(0)).toBe(isCrowded);
});

it('is contended for 2 s after it was throttled, where the kernel reports no pressure', () => {
  const files = v1Quota(200_000);
  const cpu = cpuOf(V1, files);
  const at = (nowMs: number, throttled: number) => {
    files['cpu/cpu.stat'] = `nr_periods 900\nnr_throttled ${throttled}\nthrottled_time 1\n`;
    return cpu.isContended(nowMs);
  };
  expect([at(0, 7), at(100, 7), at(200, 8), at(2_100, 8), at(2_200, 8), at(60_000, 9)]).toEqual([
    false,
    false,
    true,
    true,
    false,
    false,
  ]);
});
