import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { compressed, MessageReader, prefixed } from './grpc-wire.ts';

it('yields the messages that were sent, wherever the chunks end', async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 40 }));
  const sizes = fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 });
  await fc.assert(
    fc.property(messages, sizes, (sent, chunkSizes) => {
      const reader = new MessageReader();
      const read: Uint8Array[] = [];
      let rest = Buffer.concat(sent.map(prefixed));
      for (let i = 0; rest.length > 0; i += 1) {
        const chunk = rest.subarray(0, chunkSizes[i % chunkSizes.length]);
        expect(reader.push(chunk, (message) => read.push(Uint8Array.from(message)))).toBeNull();
        rest = rest.subarray(chunk.length);
      }
      expect(read).toEqual(sent);
    }),
  );
});

it.each([
  [[1, 0, 0, 0, 1], 'a message is compressed'],
  [[0, 0, 2, 0, 0], 'a message of 131072 bytes: at most 98304'],
])('refuses the prefix %j before the message comes', (prefix, problem) => {
  expect(new MessageReader().push(Buffer.from(prefix), () => {})).toBe(problem);
});

function readCompressed(bytes: Uint8Array): string | Uint8Array[] {
  const reader = new MessageReader();
  reader.acceptsCompressed = true;
  const read: Uint8Array[] = [];
  return reader.push(Buffer.from(bytes), (message) => read.push(Uint8Array.from(message))) ?? read;
}

it('restores a compressed message, which is never longer than the original', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), fc.nat(100), (start, zeros) => {
      const message = Uint8Array.of(...start, ...new Uint8Array(zeros));
      const sent = compressed(prefixed(message));
      expect(sent.length).toBeLessThanOrEqual(prefixed(message).length);
      expect(readCompressed(sent)).toEqual([message]);
    }),
  );
});

it.each([
  ['unpacks to a byte too many', compressed(prefixed(new Uint8Array(98_305)))],
  ['claims 4 GiB', Uint8Array.of(1, 0, 0, 0, 5, 255, 255, 255, 255, 0)],
  ['holds more than it claims', Uint8Array.of(1, 0, 0, 0, 7, 1, 0, 0, 0, 0x20, 7, 7)],
  ['holds less than it claims', Uint8Array.of(1, 0, 0, 0, 7, 3, 0, 0, 0, 0x20, 7, 7)],
  ['has no length', Uint8Array.of(1, 0, 0, 0, 1, 0)],
])('refuses a compressed message that %s', (_, bytes) => {
  expect(readCompressed(bytes)).toBe('a message is not an lz4 block of at most 98304 bytes');
});
