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
