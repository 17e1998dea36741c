import { receiveMessageOnPort } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { bytesOf } from '../../../ledger/words.ts';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import {
  FEED_ROWS_MIN,
  type FeedCommit,
  openFeed,
  releaseCommit,
  sendCommit,
} from './commit-feed.ts';
import { SharedRows } from './shared-rows.ts';

test('small commits are left out, and so are all while the receiver holds too much', () => {
  const { sender, receiver } = openFeed(100_000);
  const maker = new WriteBatchMaker(1, { mix: 'plain' });
  const handed = (transfers: number) => {
    sendCommit(sender, maker.next({ accounts: 2, transfers }));
    return receiveMessageOnPort(receiver.port)?.message as FeedCommit | undefined;
  };
  expect(handed(FEED_ROWS_MIN - 1)).toBeUndefined();
  const held = handed(400)!;
  expect(handed(400)).toBeUndefined();
  releaseCommit(receiver, held);
  expect(handed(400)?.rows.byteLength).toBe(64_000);
  sender.port.close();
});

const SHARED = [
  ['transfers', 'rows'],
  ['events', 'events'],
] as const;

test.each(SHARED)('shared %s stay untouched until the receiver has released them', (sent, got) => {
  const { sender, receiver } = openFeed();
  const pool = new SharedRows();
  const batch = new WriteBatchMaker(1, { mix: 'plain' }).next({
    accounts: 1_000,
    transfers: 1_000,
  });
  const { length } = batch[sent];
  const room = pool.take(length);
  room.set(batch[sent]);
  expect(sendCommit(sender, { ...batch, [sent]: room })).toBe(true);
  const held = receiveMessageOnPort(receiver.port)!.message as FeedCommit;
  pool.take(length).fill(0);
  expect(Buffer.compare(bytesOf(held[got]), bytesOf(batch[sent]))).toBe(0);
  releaseCommit(receiver, held);
  expect(pool.take(length).buffer).toBe(room.buffer);
  sender.port.close();
});
