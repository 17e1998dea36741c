import { receiveMessageOnPort } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { FoldMaker } from '../../../core/books/books.fixture.ts';
import { type Commit, FEED_ROWS_MIN, handOn, openFeed, release } from './commit-feed.ts';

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
