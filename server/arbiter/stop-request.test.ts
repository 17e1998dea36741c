import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assertNoStopRequest, requestStop } from './stop-request.ts';

it('keeps a server from running only while the request is held', () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-stop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  assertNoStopRequest(folder);
  expect(readdirSync(folder)).toEqual([]);
  const release = requestStop(folder);
  expect(() => assertNoStopRequest(folder)).toThrow('promotion_under_way');
  release();
  expect(() => assertNoStopRequest(folder)).not.toThrow();
});

it('is not refused while the server is polling for it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-stop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const lockModule = new URL('../system/files/data-folder.ts', import.meta.url).href;
  const look = `const { lockFolder } = await import('${lockModule}');
    setTimeout(lockFolder(process.argv[1], 'promote-lock'), 200);
    console.log('looking');`;
  const server = spawn(process.execPath, ['--input-type=module', '-e', look, folder]);
  await once(server.stdout, 'data');
  onTestFinished(requestStop(folder));
  expect(() => assertNoStopRequest(folder)).toThrow('promotion_under_way');
});
