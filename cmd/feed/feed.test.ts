import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { register } from './feed.ts';

/** Gives what the command says. It has no servers, so it must refuse before it asks for them. */
async function refusalOf(...args: string[]): Promise<string> {
  const said = vi.spyOn(console, 'error').mockImplementation(() => {});
  // The command's last timer would end the process.
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    said.mockRestore();
    process.exitCode = undefined;
  });
  const program = new Command().exitOverride();
  register(program);
  await program.parseAsync(['feed', ...args], { from: 'user' });
  expect(process.exitCode).toBe(2);
  return said.mock.calls.join('\n');
}

test('a second argument is refused, and no password is shown', async () => {
  const text = await refusalOf('postgres://reports:hunter2@localhost/bank', 'now');
  expect(text).toContain('takes one target, got 2');
  expect(text).not.toContain('hunter2');
});

test.each([
  ['--name', 'Reports'],
  ['--metrics-listen', '9100'],
  ['--metrics-listen', '127.0.0.1:99999'],
  ['--from', '2206-01-31'],
])('%s %s is named', async (flag, value) => {
  expect(await refusalOf('none', flag, value)).toMatch(new RegExp(`${flag} .*got '${value}'`));
});
