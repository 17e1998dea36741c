import fc from 'fast-check';
import { expect, it } from 'vitest';
import { MessageReader, prefixed } from './grpc-wire.ts';

it('gives the messages that were sent, wherever the chunks end', () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 40 }));
  const sizes = fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 });
  fc.assert(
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
  [[0, 0, 1, 0, 0], 'a message of 65536 bytes: at most 16384'],
])('refuses the prefix %j before the message comes', (prefix, problem) => {
  expect(new MessageReader().push(Buffer.from(prefix), () => {})).toBe(problem);
});
