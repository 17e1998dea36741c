import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { main } from '../../ledger/audit/bundle/verify.mjs';
import { register } from './verify.ts';

vi.mock('../../ledger/audit/bundle/verify.mjs', () => ({ main: vi.fn() }));

it.each([
  ['VERIFIED', 0, true],
  ['FAILED', 1, false],
  ['SELF-CONSISTENT', 3, false],
])('audit verify --json adds ok behind a report that says %s', async (verdict, code, ok) => {
  const report = { verdict, claims: [{ text: 'no terminal obeys this: \u001b[2J' }] };
  vi.mocked(main).mockImplementation((_, print) => {
    for (const line of JSON.stringify(report, null, 2).split('\n')) print!(line);
    return Promise.resolve(code);
  });
  const log = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => {
    log.mockRestore();
    process.exitCode = undefined;
  });
  const audit = new Command();
  register(audit);
  await audit.parseAsync(['verify', 'bundle', '--json'], { from: 'user' });
  expect(log.mock.calls).toEqual([[JSON.stringify({ ...report, ok }, null, 2)]]);
  expect(process.exitCode).toBe(code);
});
