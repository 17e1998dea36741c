import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../../ledger/audit/key.ts';
import { OtherKeys } from './other-keys.ts';
import { cosignerName } from './signing/keys.ts';
import type { ServerKeys } from './signing/signatures.ts';

const keyOf = (server: number, seed: number) =>
  formatVerifierKey(
    signerKey(cosignerName('c0ffee', 'hz2', server), KEY_TYPE.cosignature, Buffer.alloc(32, seed)),
  );

test("a server keeps another's newest key while that is down, and over its own restart", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-keys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  let told: string | null = null;
  const start = () =>
    new OtherKeys({
      clusterId: 'c0ffee',
      folder,
      others: () => [{ id: 2, zone: 'hz2', address: 'b' }],
      calls: {
        keys: async () => {
          if (told === null) throw new Error('down');
          return { cosignerKey: told } as ServerKeys;
        },
      },
      log: () => {},
    });
  const known = start();
  const after = async (ms: number, key: string | null) => {
    told = key;
    await vi.advanceTimersByTimeAsync(ms);
    return known.keys;
  };
  expect(await after(4_000, null)).toEqual([]);
  expect(await after(2_000, keyOf(3, 1))).toEqual([]);
  expect(await after(2_000, keyOf(2, 1))).toEqual([keyOf(2, 1)]);
  expect(await after(62_000, keyOf(2, 2))).toEqual([keyOf(2, 2)]);
  expect(await after(62_000, null)).toEqual([keyOf(2, 2)]);
  known.close();
  const restarted = start();
  restarted.close();
  expect(restarted.keys).toEqual([keyOf(2, 2)]);
});
