import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { excludePorts, freePorts } from './free-ports.ts';

it('returns no port twice, even to another process, and none that the kernel assigns', async () => {
  const own = (await Promise.all([freePorts(250), freePorts(250)])).flat();
  const module = JSON.stringify(new URL('./free-ports.ts', import.meta.url));
  const script = `import(${module}).then(async (m) => console.log(JSON.stringify(await m.freePorts(2000))))`;
  const others = JSON.parse(execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' }));
  expect(new Set([...own, ...others]).size).toBe(2_500);
  expect(Math.max(...own, ...others)).toBeLessThan(32_768);
});

it('returns no port that a user has chosen', async () => {
  const chosen = Array.from({ length: 900 }, (_, i) => 11_000 + 10 * i);
  excludePorts(chosen);
  expect((await freePorts(100)).filter((port) => chosen.includes(port))).toEqual([]);
});
