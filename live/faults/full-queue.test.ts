import { expect, it } from 'vitest';
import { freePorts } from '../cluster/free-ports.ts';
import { fillAcceptQueue } from './full-queue.ts';

it('returns, with no full queue, if the process is gone', { timeout: 20_000 }, async () => {
  const [port] = await freePorts(1);
  const queue = await fillAcceptQueue(`127.0.0.1:${port}`);
  queue.release();
  expect(queue.isFull).toBe(false);
});
