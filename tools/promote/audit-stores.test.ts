import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AuditStore, EPOCHS_LOG, storeFile } from '../../server/audit/log/store.ts';
import { checkpointUpTo, handOverStore } from './audit-stores.ts';

const HANDOVER = { formerClusterId: 'a'.repeat(32), firstKey: 'new key' };

/** Makes a log of two epochs, with a checkpoint of each. */
function folderWithEpochs(): { folder: string; file: string } {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-stores-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = storeFile(folder, EPOCHS_LOG);
  const store = AuditStore.openToWrite(file, 'former key');
  store.tiles.write(0, 0, new Uint8Array(64).fill(7));
  for (const size of [1, 2]) store.addCheckpoint({ size, note: `of ${size}` });
  store.close();
  return { folder, file };
}

test('a store keeps its hashes under the new key, and a repeat drops no new checkpoint', () => {
  const { folder, file } = folderWithEpochs();
  handOverStore(folder, EPOCHS_LOG, { ...HANDOVER, kept: 3 });
  const store = AuditStore.openToWrite(file, HANDOVER.firstKey);
  expect([store.tiles.leaves(), store.checkpointSize]).toEqual([2, 0]);
  store.addCheckpoint({ size: 2, note: 'new' });
  store.close();
  handOverStore(folder, EPOCHS_LOG, { ...HANDOVER, kept: 3 });
  expect(checkpointUpTo(folder, 3)).toBe('new');
});

test('a store that goes beyond the cut is removed, and its later checkpoint is not used', () => {
  const { folder, file } = folderWithEpochs();
  expect([0, 1, 2].map((epoch) => checkpointUpTo(folder, epoch))).toEqual([null, 'of 1', 'of 2']);
  handOverStore(folder, EPOCHS_LOG, { ...HANDOVER, kept: 1 });
  expect(existsSync(file)).toBe(false);
});

test('a corrupt store does not prevent the handover', () => {
  const { folder, file } = folderWithEpochs();
  writeFileSync(file, 'not a database'.repeat(100));
  expect(checkpointUpTo(folder, 2)).toBeNull();
  handOverStore(folder, EPOCHS_LOG, { ...HANDOVER, kept: 2 });
  expect(existsSync(file)).toBe(false);
});
