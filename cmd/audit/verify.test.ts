import { expect, it, onTestFinished, vi } from 'vitest';
import { verifyAsJson } from './verify.ts';

it.each([
  ['VERIFIED', 0, true],
  ['FAILED', 1, false],
  ['SELF-CONSISTENT', 3, false],
])('audit verify --json appends ok to a report that says %s', async (verdict, code, ok) => {
  const report = { verdict, claims: [{ text: 'no terminal obeys this: \u001b[2J' }] };
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  const exitCode = await verifyAsJson((_, print) => {
    for (const line of JSON.stringify(report, null, 2).split('\n')) print!(line);
    return Promise.resolve(code);
  }, []);
  expect(log.mock.calls).toEqual([[JSON.stringify({ ...report, ok }, null, 2)]]);
  expect(exitCode).toBe(code);
});
