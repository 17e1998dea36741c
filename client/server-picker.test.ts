import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ServerPicker } from './server-picker.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const NEAR = ['a', 'b', 'c'];

function routeOf(addresses: readonly (string | string[])[]) {
  const down = new Set<string>();
  const probe = vi.fn((address: string) => Promise.resolve(!down.has(address)));
  const route = new ServerPicker(addresses, probe);
  /** Lets time pass and the probes end, and returns the servers of the next six batches. */
  const usedAfter = async (ms: number) => {
    vi.advanceTimersByTime(ms);
    route.pick(false);
    await vi.advanceTimersByTimeAsync(0);
    const used = Array.from({ length: 6 }, () => route.from(route.pick(true))[0]!);
    return used.sort().join('');
  };
  return { route, down, probe, usedAfter };
}

it('stays with the server of a flat list that has answered, and probes none', async () => {
  const { route, probe, usedAfter } = routeOf(NEAR);
  expect(route.from()).toEqual(NEAR);
  route.eject('a');
  route.answered('b');
  expect(await usedAfter(60_000)).toBe('bbbbbb');
  expect(route.from()).toEqual(['b', 'c', 'a']);
  expect(probe).not.toHaveBeenCalled();
});

it('starts clients at every member', () => {
  const firsts = Array.from({ length: 200 }, () => routeOf([NEAR, 'x']).route.pick(true));
  expect(new Set(firsts)).toEqual(new Set(NEAR));
});

it('rotates only batches, and does not probe farther groups', async () => {
  const { route, probe, usedAfter } = routeOf([NEAR, ['x', 'y']]);
  const home = route.pick(false);
  expect(await usedAfter(0)).toBe('aabbcc');
  for (const address of NEAR) {
    route.answered(address);
    expect(route.pick(false)).toBe(home);
  }
  expect(probe.mock.calls.flat().sort()).toEqual(NEAR);
});

it('tries healthy members, then the others, and then goes farther', async () => {
  const { route, usedAfter } = routeOf([NEAR, 'x']);
  await usedAfter(0);
  route.eject('a');
  expect(route.from('c')).toEqual(['c', 'b', 'a', 'x']);
});

it('leaves out a member for as long as it is not serving', async () => {
  const { down, usedAfter } = routeOf([NEAR]);
  await usedAfter(0);
  down.add('b');
  expect(await usedAfter(5_000)).toBe('aaaccc');
  expect(await usedAfter(600_000)).toBe('aaaccc');
  down.clear();
  expect(await usedAfter(1_000)).toBe('aabbcc');
});

it('ejects a member for longer each time that it passes the probe and fails calls', async () => {
  const { route, usedAfter } = routeOf([NEAR]);
  await usedAfter(0);
  for (const seconds of [1, 2, 4, 8, 16, 32, 32]) {
    route.eject('a');
    expect(await usedAfter(seconds * 1_000 - 1)).toBe('bbbccc');
    expect(await usedAfter(1)).toBe('aabbcc');
  }
  await usedAfter(60_000);
  route.eject('a');
  expect(await usedAfter(1_000)).toBe('aabbcc');
});

it('returns to a nearer group, though a watch stays far away', async () => {
  const { route, usedAfter } = routeOf([NEAR, 'x']);
  await usedAfter(0);
  for (const address of NEAR) route.eject(address);
  expect(route.answered('x')).toBe(true);
  expect(await usedAfter(0)).toBe('xxxxxx');
  expect(await usedAfter(1_000)).toBe('aabbcc');
  expect(['a', 'x', 'b'].map((address) => route.answered(address))).toEqual([true, false, false]);
});
