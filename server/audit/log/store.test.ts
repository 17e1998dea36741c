import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, describe, expect, it } from 'vitest';
import { leafHash } from '../../../ledger/audit/hash.ts';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../../../ledger/audit/key.ts';
import { MemoryHashes } from '../../../ledger/audit/memory-hashes.ts';
import type { SealState } from '../../../ledger/audit/seal-state.ts';
import { addLeaves, rootAt } from '../../../ledger/audit/tree.ts';
import { newestEpoch } from '../export/period.ts';
import type { LoggedUnit } from './entries.ts';
import { AuditStore, StoreVersion } from './store.ts';
import { RECENT_TILES_MAX } from './tile-store.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-audit-store-'));
afterAll(() => rmSync(folder, { recursive: true }));

let files = 0;
const newFile = () => join(folder, `unit-${++files}.sqlite`);
const open = (file: string) => AuditStore.openToWrite(file, 'key');
const leaves = (from: number, count: number) =>
  Buffer.concat(Array.from({ length: count }, (_, i) => leafHash(Buffer.from([from + i]))));

function sealState(epoch: number, leaf: number, accounts: readonly number[]): SealState {
  const states = new Uint32Array(accounts.length * 32).fill(epoch);
  return {
    epoch,
    after: epoch - 1,
    leaf,
    timestamp: 2n ** 60n + 1n,
    accountCount: 3,
    record: new Uint32Array(40).fill(7),
    content: Uint32Array.of(1, 2),
    stateRoots: new Uint8Array(32),
    cursor: { row: 2n ** 60n + 3n, event: 9 },
    changed: [{ accounts: Uint32Array.from(accounts), states }],
  };
}

it('keeps its WAL short, for the syncs of the log wait behind what is unwritten', () => {
  const file = newFile();
  const store = open(file);
  const note = 'signed'.repeat(10_000);
  for (let size = 1; size <= 60; size += 1) {
    store.transaction(() => store.addCheckpoint({ size, note }));
  }
  expect(statSync(`${file}-wal`).size).toBeLessThan(1.25 * 2 ** 20);
  store.close();
});

describe('hashes', () => {
  it('are written again after a transaction that failed, be it for a full disk', () => {
    const file = newFile();
    let store = open(file);
    addLeaves(store.tiles, 0, leaves(0, 100));
    const root = rootAt(store.tiles, 100);
    const fail = () => {
      store.addCheckpoint({ size: 100, note: 'signed' });
      throw new Error('disk is full');
    };
    expect(() => store.transaction(fail)).toThrow('disk is full');
    expect(store.checkpointSize).toBe(0);
    store.transaction(() => store.addCheckpoint({ size: 100, note: 'signed' }));
    store.close();
    store = open(file);
    expect([store.checkpointSize, rootAt(store.tiles, 100)]).toEqual([100, root]);
    store.close();
  });

  it('give the roots that a tree in memory has, also after a crash between two seals', () => {
    const file = newFile();
    const memory = new MemoryHashes();
    let store = open(file);
    let size = 0;
    for (const count of [1, 254, 1, 1, 700, 66_000, 3]) {
      const added = leaves(size, count);
      store.transaction(() => addLeaves(store.tiles, size, added));
      addLeaves(memory, size, added);
      if (count === 700) {
        // Hashes that were not flushed are lost, and written again.
        store.tiles.flush();
        const more = leaves(size + count, 1_000);
        addLeaves(store.tiles, size + count, more);
        store.close();
        store = open(file);
        expect(store.tiles.leaves()).toBeGreaterThanOrEqual(size + count);
      }
      size += count;
      expect(rootAt(store.tiles, size)).toEqual(rootAt(memory, size));
    }
    expect(rootAt(store.tiles, 256)).toEqual(rootAt(memory, 256));
    store.tiles.flush();
    const reader = AuditStore.openToRead(file, 'key');
    for (const at of [0, 1, 255, 957, 65_536, size]) {
      expect(rootAt(reader.tiles, at)).toEqual(rootAt(memory, at));
    }
    expect(reader.tiles.leaves()).toBe(size);
    reader.close();
    store.close();
  });

  it('that are missing are reported, not made up', () => {
    const store = open(newFile());
    expect(() => store.tiles.read(0, 5, 1)).toThrow(/missing/);
    expect(() => store.tiles.write(0, 5, leaves(5, 1))).toThrow(/missing/);
    store.close();
  });
});

describe('seals', () => {
  it('show each account as of the newest seal up to an epoch', () => {
    const store = open(newFile());
    expect(store.image()).toBeNull();
    store.addSeal(sealState(1, 10, [0, 1, 2]), 0);
    store.addSeal(sealState(4, 20, [1]), 1);
    expect(store.newestSeal()).toMatchObject({
      epoch: 4,
      leaf: 20,
      accounts: 3,
      generation: 1,
      cursor: { row: 2n ** 60n + 3n, event: 9 },
      content: Uint32Array.of(1, 2),
    });
    const of = (epoch: number) =>
      [...store.statesAt(epoch, 3)].flatMap((states) => [states[0], states[32], states[64]]);
    expect([of(1), of(3), of(4)]).toEqual([
      [1, 1, 1],
      [1, 1, 1],
      [1, 4, 1],
    ]);
    expect(store.sealOf(1)?.epoch).toBe(1);
    expect(store.sealOf(2)?.epoch).toBe(4);
    expect(store.sealOf(5)).toBeNull();
    store.close();
  });

  it.each([StoreVersion.regions, StoreVersion.compact])(
    'stay with their checkpoints when the file goes to version %i under a reader',
    (version) => {
      const file = newFile();
      const store = open(file);
      store.addSeal(sealState(1, 10, [0, 1, 2]), 0);
      store.addCheckpoint({ size: 11, note: 'signed' });
      const reader = AuditStore.openToRead(file, 'key');
      const of = (epoch: number) =>
        [...reader.statesAt(epoch, 3)].flatMap((states) => [states[0], states[32], states[64]]);
      expect(of(1)).toEqual([1, 1, 1]);
      store.upgrade(version);
      store.addSeal(sealState(2, 20, [1]), 0);
      store.close();
      expect([of(1), of(2)]).toEqual([
        [1, 1, 1],
        [1, 2, 1],
      ]);
      const again = open(file);
      expect([again.version, again.newestCheckpoint()?.note]).toEqual([version, 'signed']);
      for (const opened of [reader, again]) opened.close();
    },
  );
});

it('keeps for each seal the first checkpoint that covers it, and the newest two', () => {
  const store = open(newFile());
  const add = (size: number) => store.addCheckpoint({ size, note: `${size}` });
  const sizes = () => {
    const all: number[] = [];
    for (let next = store.checkpointOver(0); next !== null;) {
      all.push(next.size);
      next = store.checkpointOver(next.size + 1);
    }
    return all;
  };
  for (const size of [3, 5]) add(size);
  expect(sizes()).toEqual([3, 5]);
  store.addSeal(sealState(1, 7, []), 0);
  for (const size of [7, 9, 12, 14]) add(size);
  expect(sizes()).toEqual([9, 12, 14]);
  add(13);
  store.addSeal(sealState(2, 14, []), 0);
  for (const size of [15, 16]) add(size);
  expect(sizes()).toEqual([9, 15, 16]);
  expect(store.checkpointSize).toBe(16);
  store.close();
});

it('has an epoch to export though a unit has yet to sign what the newest checkpoint of the epochs binds', () => {
  const [epochs, unit] = [open(newFile()), open(newFile())];
  const add = (store: AuditStore, size: number) => store.addCheckpoint({ size, note: '' });
  unit.addSeal(sealState(1, 7, []), 0);
  add(unit, 8);
  unit.addSeal(sealState(2, 14, []), 0);
  for (const size of [1, 2]) add(epochs, size);
  const newest = () => newestEpoch({ epochs, units: [{ store: unit } as LoggedUnit] });
  expect(newest()).toBe(1);
  add(unit, 15);
  expect(newest()).toBe(2);
  for (const store of [epochs, unit]) store.close();
});

it("finds the seals around a time: a booking at a seal's time follows the seal", () => {
  const store = open(newFile());
  store.addSeal({ ...sealState(1, 7, []), timestamp: 100n }, 0);
  store.addSeal({ ...sealState(2, 14, []), timestamp: 200n }, 0);
  const around = (time: bigint) => [store.epochAround(time, 'from'), store.epochAround(time, 'to')];
  expect([99n, 100n, 101n, 200n].map(around)).toEqual([
    [0, 1],
    [1, 2],
    [1, 2],
    [2, null],
  ]);
  store.close();
});

it('finds a leaf in the books by the mark before it', () => {
  const store = open(newFile());
  expect(store.markBefore(5)).toEqual({ leaf: 0, cursor: { row: 0n, event: 0 } });
  store.addMark(4_096, { row: 2n ** 62n + 1n, event: 3 });
  expect(store.markBefore(4_095).leaf).toBe(0);
  expect(store.markBefore(9_000)).toEqual({
    leaf: 4_096,
    cursor: { row: 2n ** 62n + 1n, event: 3 },
  });
  store.close();
});

it('refuses a file of another secret, and one that is no database', () => {
  const file = newFile();
  const keyOf = (secret: number) =>
    formatVerifierKey(signerKey('log', KEY_TYPE.ed25519, new Uint8Array(32).fill(secret)));
  AuditStore.openToWrite(file, keyOf(1)).close();
  expect(() => AuditStore.openToWrite(file, keyOf(2))).toThrow(/other_secret/);
  AuditStore.openToWrite(file, keyOf(1)).close();
  writeFileSync(file, 'x'.repeat(10_000));
  expect(() => open(file)).toThrow(/not a database/);
});

it.each([
  [StoreVersion.regions, false],
  [StoreVersion.compact, true],
])('version %i compresses states: %s, for older releases read them as they are', (version, is) => {
  const file = newFile();
  const store = open(file);
  store.upgrade(version);
  store.addSeal(sealState(1, 10, [0, 1, 2]), 0);
  store.close();
  const database = new Sqlite(file);
  expect(database.prepare('SELECT length(states) < 3 * 128 FROM states').pluck().get()).toBe(+is);
  database.close();
});

it('holds a limited number of leaves in memory, and none before the newest checkpoint', () => {
  const store = open(newFile());
  store.upgrade(StoreVersion.compact);
  const { tiles } = store;
  const hashedAgain: number[] = [];
  tiles.hashLeaves = (from, to) => {
    hashedAgain.push(from / 256);
    return new Uint8Array((to - from) * 32);
  };
  tiles.write(0, 0, new Uint8Array((RECENT_TILES_MAX + 1) * 256 * 32));
  tiles.read(0, 0, 1);
  expect(hashedAgain).toEqual([0]);
  store.addCheckpoint({ size: 10 * 256, note: 'signed' });
  for (const tile of [8, 9, 10]) tiles.read(0, tile * 256, 1);
  expect(hashedAgain).toEqual([0, 8]);
  store.close();
});
