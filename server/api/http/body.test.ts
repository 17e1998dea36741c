import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BodyBuffers } from './body.ts';
import { BODY_BYTES_MAX, BODY_MS_MAX, HELD_BYTES_MAX } from './limits.ts';

const LARGE = Buffer.alloc(BODY_BYTES_MAX);
const lengthOf = async ({ length }: Buffer) => length;
const whole = (body: Buffer) => new PassThrough().end(body) as unknown as IncomingMessage;

it('refuses large bodies to a caller with too many incomplete ones, and ends those in time', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const bodies = new BodyBuffers();
  const stalled = Array.from({ length: HELD_BYTES_MAX / BODY_BYTES_MAX / 2 - 1 }, () => {
    const request = new PassThrough();
    request.write(LARGE);
    return bodies
      .read('slow', request as unknown as IncomingMessage, lengthOf)
      .catch(({ code }) => code);
  });
  await new Promise(setImmediate);
  await expect(bodies.read('slow', whole(LARGE), lengthOf)).rejects.toMatchObject({
    code: 'overloaded',
  });
  expect(await bodies.read('slow', whole(Buffer.from('{}')), lengthOf)).toBe(2);
  expect(await bodies.read('other', whole(LARGE), lengthOf)).toBe(BODY_BYTES_MAX);

  vi.advanceTimersByTime(BODY_MS_MAX);
  expect(new Set(await Promise.all(stalled))).toEqual(new Set(['request_incomplete']));
  expect(await bodies.read('slow', whole(LARGE), lengthOf)).toBe(BODY_BYTES_MAX);
});
