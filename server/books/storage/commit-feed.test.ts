import { receiveMessageOnPort } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { bytesOf } from '../../../ledger/audit/sum-node.ts';
import { FoldMaker } from '../../core/books/books.fixture.ts';
import { type Commit, FEED_ROWS_MIN, handOn, openFeed, release } from './commit-feed.ts';
import { SharedRows } from './shared-rows.ts';

test('small commits are left out, and so are all while the receiver holds too much', () => {
  const { sender, receiver } = openFeed(100_000);
  const maker = new FoldMaker(1, { mix: 'plain' });
  const handed = (transfers: number) => {
    handOn(sender, maker.next({ accounts: 2, transfers }));
    return receiveMessageOnPort(receiver.port)?.message as Commit | undefined;
  };
  expect(handed(FEED_ROWS_MIN - 1)).toBeUndefined();
  const held = handed(400)!;
  expect(handed(400)).toBeUndefined();
  release(receiver, held);
  expect(handed(400)?.rows.byteLength).toBe(64_000);
  sender.port.close();
});

test('shared rows stay untouched until the receiver has released them', () => {
  const { sender, receiver } = openFeed();
  const pool = new SharedRows();
  const fold = new FoldMaker(1, { mix: 'plain' }).next({ accounts: 2, transfers: 1_000 });
  const { length } = fold.transfers;
  const transfers = pool.take(length);
  transfers.set(fold.transfers);
  expect(handOn(sender, { ...fold, transfers })).toBe(true);
  const held = receiveMessageOnPort(receiver.port)!.message as Commit;
  pool.take(length).fill(0);
  expect(Buffer.compare(bytesOf(held.rows), bytesOf(fold.transfers))).toBe(0);
  release(receiver, held);
  expect(pool.take(length).buffer).toBe(transfers.buffer);
  sender.port.close();
});
