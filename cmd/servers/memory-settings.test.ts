import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { memorySettings } from './memory-settings.ts';

const plain = { execArgv: [], env: {}, version: process.version };

it('has flags that this Node takes, and asks for one restart only', () => {
  const settings = memorySettings(plain)!;
  expect(spawnSync(process.execPath, [...settings.execArgv, '-e', '']).status).toBe(0);
  expect(memorySettings({ ...plain, ...settings })).toBeNull();
});

it("leaves an operator's own settings alone", () => {
  expect(
    memorySettings({ ...plain, env: { NODE_OPTIONS: '--max_old_space_size=200' } }),
  ).toBeNull();
  expect(memorySettings({ ...plain, env: { GLIBC_TUNABLES: '' } })!.env).toEqual({
    GLIBC_TUNABLES: '',
  });
});
