import { expect, it, onTestFinished, vi } from 'vitest';
import { DiskQueue } from './disk-queue.ts';
import { DISK_MS_MAX } from './limits.ts';

it('fails all jobs while one hangs, begins none of them, and goes on afterwards', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const queue = new DiskQueue();
  const hanging = Promise.withResolvers<string>();
  const work = vi.fn(async () => 'done');
  const jobs = [queue.run(() => hanging.promise), queue.run(work)];
  vi.advanceTimersByTime(DISK_MS_MAX);
  jobs.push(queue.run(work));
  await Promise.all(jobs.map((job) => expect(job).rejects.toThrow('has not answered')));
  hanging.resolve('late');
  await queue.idle();
  expect(work).not.toHaveBeenCalled();
  expect(await queue.run(work)).toBe('done');
});
