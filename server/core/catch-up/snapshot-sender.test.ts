import { expect, it } from 'vitest';
import type { Books } from '../books/books.ts';
import type { BooksState, SnapshotCursor } from '../books/snapshot.ts';
import { SNAPSHOT_PIN_MS } from '../limits.ts';
import { SnapshotKind, type SnapshotMessage } from '../peers/messages.ts';
import { SnapshotSender } from './snapshot-sender.ts';

const STATE: BooksState = {
  unit: 1,
  index: 10,
  term: 2,
  lastTimestamp: 0n,
  ruleVersion: 3,
  digest: '0'.repeat(16),
  lastRowTimestamp: 0n,
  transferCount: 0,
  requestedCount: 0,
  burntCount: 0,
  decisionCount: 0,
  eventCount: 0,
  keyGeneration: 0,
  rowSum: 0,
  burntSum: 0,
  membership: null,
  slots: null,
};

it("keeps the log from the snapshot's index on, until the receiver has had time to continue from there", () => {
  const reading: SnapshotCursor = {
    open: (done) => done(null, { state: STATE, isPart: false }),
    next: (done) => done(null, null),
    close: () => {},
  };
  let nowMs = 1_000;
  const source = new SnapshotSender({
    unit: () => ({
      leads: true,
      isInstalling: false,
      books: { readSnapshot: () => reading, index: () => 10 } as unknown as Books,
    }),
    send: () => {},
    nowMs: () => nowMs,
    wake: () => {},
    log: () => {},
    partRows: 100,
    bytesPerSecond: Infinity,
  });
  const say = (kind: number): void => {
    const body = new Uint8Array(0);
    const message: SnapshotMessage = {
      type: 'copy',
      unit: 1,
      session: 7,
      kind,
      sequence: 0,
      table: 0,
      crc: 0,
      body,
    };
    source.receive(2, message);
  };
  expect(source.pinnedAt(1)).toBeNull();
  say(SnapshotKind.open);
  expect(source.pinnedAt(1)).toBe(10);
  expect(source.pinnedAt(2)).toBeNull();
  say(SnapshotKind.close);
  expect(source.pinnedAt(1)).toBe(10);
  nowMs += SNAPSHOT_PIN_MS + 1;
  expect(source.pinnedAt(1)).toBeNull();
});
