import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { EntryCache } from './entry-cache.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

it('keeps no evicted entry alive', async () => {
  const cache = new EntryCache(100 * 1_024);
  const unit = { forget: () => {} };
  const payloads = Array.from({ length: 300 }, (_, index) => {
    const payload = new Uint8Array(512);
    cache.add(unit, { term: 1, index, kind: 0, payload });
    return new WeakRef(payload);
  });
  cache.markDurable(300);
  // A weak reference holds its target until the end of the turn that made it.
  await nextTurn();
  collectGarbage();
  expect(payloads.findIndex((payload) => payload.deref() !== undefined)).toBe(200);
  expect(cache.bytes).toBe(100 * 1_024);
});
