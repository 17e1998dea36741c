import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { lanesWith } from '../../server/audit/thread/lanes.ts';
import { nodeSettings } from './node-settings.ts';

const plain = { execArgv: [], env: {}, version: process.version, arch: process.arch };

it('has flags that this Node takes, and asks for one restart only', () => {
  const settings = nodeSettings(plain)!;
  expect(spawnSync(process.execPath, [...settings.execArgv, '-e', '']).status).toBe(0);
  expect(nodeSettings({ ...plain, ...settings })).toBeNull();
});

it("leaves an operator's own settings alone", () => {
  expect(nodeSettings({ ...plain, env: { NODE_OPTIONS: '--max_old_space_size=200' } })).toBeNull();
  expect(nodeSettings({ ...plain, env: { GLIBC_TUNABLES: '' } })!.env).toEqual({
    GLIBC_TUNABLES: '',
  });
});

it.each([
  ['v26.10.0', 'x64', 8],
  ['v26.10.0', 'arm64', 4],
  ['v24.0.0', 'x64', 4],
] as const)('lets Node %s on %s hash in %i lanes', (version, arch, lanes) => {
  expect(lanesWith(nodeSettings({ ...plain, version, arch })!.execArgv)).toBe(lanes);
});

it('has flags under which optimised code hashes as node:crypto does', () => {
  const moduleAt = (name: string) => new URL(`../../ledger/audit/${name}.ts`, import.meta.url).href;
  const program = `import { Hasher } from '${moduleAt('hasher')}';
    import { checkHasher } from '${moduleAt('hasher-check')}';
    checkHasher(new Hasher(8));`;
  const flags = [...nodeSettings(plain)!.execArgv, '--no-liftoff', '--input-type=module'];
  const { status, stderr } = spawnSync(process.execPath, [...flags, '-e', program]);
  expect(status, String(stderr)).toBe(0);
});
