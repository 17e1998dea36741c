import { beforeEach, expect, it, vi } from 'vitest';
import type { ArbiterRecord } from '../core/arbiter/records.ts';
import { ArbiterCheck, CHECK_MS, RECHECK_MS } from './check.ts';

const SETTING = { url: 's3://bank/retail', city: 'hz', generation: 1 };
const BOTH: ArbiterRecord = { cluster: 'c', generation: 1, number: 1, says: 'both', far: 3 };
const NAME = 'c/1/000000001.json';
const HOUR_MS = 3_600_000;

type Fault = 'none' | 'read-only' | 'full' | 'unconditional';

beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'performance'] });
  return () => vi.useRealTimers();
});

async function setUp() {
  const objects = new Map([[NAME, JSON.stringify(BOTH)]]);
  const store = { objects, fault: 'none' as Fault, creates: 0 };
  const create = async (_: string, name: string, text: string): Promise<boolean> => {
    store.creates += 1;
    if (store.fault === 'read-only') throw new Error('Access Denied');
    if (objects.has(name) && store.fault !== 'unconditional') return false;
    if (store.fault === 'full') throw new Error('Quota Exceeded');
    objects.set(name, text);
    return true;
  };
  const read = async (_: string, name: string) => objects.get(name) ?? null;
  const check = new ArbiterCheck({ read, create }, 'c', 2, () => {});
  const problemAfter = async (ms: number, newest = BOTH): Promise<string | null> => {
    vi.advanceTimersByTime(ms);
    await check.poll({ setting: SETTING, newest });
    return check.problem;
  };
  expect(await problemAfter(0)).toBeNull();
  return { store, check, problemAfter };
}

it.each<[Fault, number, string]>([
  ['read-only', CHECK_MS, 'Access Denied'],
  ['unconditional', CHECK_MS, 'two writers'],
  ['full', HOUR_MS, 'Quota Exceeded'],
])('reports a bucket for as long as it is %s', async (fault, withinMs, problem) => {
  const { store, problemAfter } = await setUp();
  store.fault = fault;
  expect(await problemAfter(withinMs)).toContain(problem);
  expect(await problemAfter(RECHECK_MS)).toContain(problem);
  store.fault = 'none';
  expect(await problemAfter(RECHECK_MS)).toBeNull();
});

it('reports a lost record until the arbiter is changed, and does not write it again', async () => {
  const { store, check, problemAfter } = await setUp();
  store.objects.clear();
  expect(await problemAfter(CHECK_MS)).toContain('lost record 1');
  expect(store.objects.has(NAME)).toBe(false);
  await check.poll({ setting: { ...SETTING, generation: 3 }, newest: null });
  expect(check.problem).toBeNull();
});

it('does not hold up a promotion that is recorded', async () => {
  const { store, problemAfter } = await setUp();
  store.fault = 'read-only';
  expect(await problemAfter(CHECK_MS)).not.toBeNull();
  expect(await problemAfter(0, { ...BOTH, number: 2, says: 'promoted' })).toBeNull();
});

it('asks once in each interval, and leaves one object an hour', async () => {
  const { store, problemAfter } = await setUp();
  store.creates = 0;
  for (let ms = 0; ms < HOUR_MS; ms += 1_000) await problemAfter(1_000);
  expect([store.creates, store.objects.size]).toEqual([HOUR_MS / CHECK_MS + 1, 3]);
});
