import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { JobThread, RESTART_MS } from './thread.ts';

const reports: string[] = [];
const thread = new JobThread(new URL('testing/worker.ts', import.meta.url), (error) =>
  reports.push(String(error)),
);
const state = () => thread.run<{ threadId: number; cancelled: number }>('state', null);
const never = () => new Promise<never>(() => {});

afterEach(() => vi.restoreAllMocks());
afterAll(() => thread.close());

it("routes each job's requests to its own caller", async () => {
  const times = (factor: number) =>
    thread.run('ask', 7, { answer: async (asked: number) => asked * factor });
  expect(await Promise.all([times(2), times(3)])).toEqual([14, 21]);
});

it("runs a caller's job before the many that another has sent earlier", async () => {
  const ended: string[] = [];
  const run = (caller: string, ms: number) =>
    thread.run('work', ms, { caller }).then(() => ended.push(caller));
  await Promise.all([...Array.from({ length: 100 }, () => run('many', 2)), run('one', 0)]);
  expect(ended.at(-1)).toBe('many');
});

it('keeps the code of a refusal, and gives a defect none', async () => {
  await expect(thread.run('fail', 'overloaded')).rejects.toMatchObject({ code: 'overloaded' });
  await expect(thread.run('fail', null)).rejects.toEqual(new Error('TypeError: a defect'));
});

it('ends a cancelled job in the worker too', async () => {
  const leaving = new AbortController();
  const answer = () => {
    leaving.abort(new Error('left'));
    return never();
  };
  await expect(thread.run('ask', 1, { signal: leaving.signal, answer })).rejects.toThrow('left');
  expect((await state()).cancelled).toBe(1);
});

it('fails all jobs of a thread that dies, and starts another after a pause', async () => {
  const before = await state();
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  const jobs = [thread.run('ask', 1, { answer: never }), thread.run('exit', null)];
  const unknown = { reason: { code: 'outcome_unknown' } };
  expect(await Promise.allSettled(jobs)).toMatchObject([unknown, unknown]);
  expect(reports).toEqual(['Error: the thread for jobs exited with 3']);
  await expect(state()).rejects.toMatchObject({ code: 'unavailable', nothingDone: true });
  clock.mockReturnValue(RESTART_MS);
  expect((await state()).threadId).not.toBe(before.threadId);
});
