import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { HASHER_START, Hasher } from './hasher.ts';

const LANES = [4, 8] as const;

test.each(LANES)('hashes in %i lanes are those of node:crypto', async (lanes) => {
  const hasher = new Hasher(lanes);
  const lengths = fc.constantFrom(0, 48, 64, 112, 128, 176, 240, 256);
  await fc.assert(
    fc.property(
      lengths,
      fc.nat(255),
      fc.nat(33),
      fc.iterator(fc.nat(255), { minLength: Infinity }),
      (length, prefix, count, byte) => {
        const messages = Uint8Array.from({ length: length * count }, () => byte.next().value!);
        const from = HASHER_START;
        const to = from + 12_288;
        hasher.bytes.set(messages, from);
        hasher.hash(prefix, length, from, to, count);
        for (let i = 0; i < count; i += 1) {
          const message = messages.subarray(i * length, (i + 1) * length);
          const expected = createHash('sha256')
            .update(Uint8Array.of(prefix))
            .update(message)
            .digest('hex');
          expect(
            Buffer.from(hasher.bytes.subarray(to + i * 32, to + i * 32 + 32)).toString('hex'),
          ).toBe(expected);
        }
      },
    ),
  );
});

test.each(LANES)('hashes in %i lanes may overwrite their messages', (lanes) => {
  const hasher = new Hasher(lanes);
  hasher.bytes.fill(7, HASHER_START, HASHER_START + 4_096);
  hasher.hash(1, 64, HASHER_START, HASHER_START, 40);
  const first = hasher.bytes.slice(HASHER_START, HASHER_START + 32);
  for (let i = 1; i < 40; i += 1) {
    const at = HASHER_START + i * 32;
    expect(hasher.bytes.slice(at, at + 32)).toEqual(first);
  }
  expect(Buffer.from(first).toString('hex')).toBe(
    createHash('sha256').update(Uint8Array.of(1)).update(Buffer.alloc(64, 7)).digest('hex'),
  );
});
