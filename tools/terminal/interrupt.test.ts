import { afterEach, expect, it } from 'vitest';
import { EXIT_FAILED } from './exit.ts';
import { interruptible } from './interrupt.ts';

afterEach(() => {
  process.exitCode = undefined;
});

/** Only the newest listener hears the signal: the others are the test runner's. */
function interrupted<T>(name: 'SIGINT' | 'SIGTERM', rest: () => Promise<T>): Promise<T> {
  return interruptible(() => {
    process.listeners(name).at(-1)!(name);
    return rest();
  });
}

it.each([
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const)('work that breaks after %s ends with %i', async (name, exitCode) => {
  const work = interrupted(name, () => Promise.reject(new Error('a server has ended')));
  await expect(work).rejects.toMatchObject({ code: 'interrupted', exitCode });
});

it('a negative verdict after Ctrl-C does not count', async () => {
  const work = interrupted('SIGINT', () => {
    process.exitCode = EXIT_FAILED;
    return Promise.resolve();
  });
  await expect(work).rejects.toMatchObject({ exitCode: 130 });
});

it('work that is meant to be ended by Ctrl-C ends well', async () => {
  expect(await interrupted('SIGINT', () => Promise.resolve('done'))).toBe('done');
});
