import { verify } from 'node:crypto';
import { expect, it } from 'vitest';
import { KEY_TYPE, publicKeyObject, signerKey } from './key.ts';
import { keyChange } from './key-change.ts';

it('the previous key signs the new one, over the text in docs/reference/audit-format.md', () => {
  const key = (byte: number) =>
    signerKey('evenkeel/c/unit-1', KEY_TYPE.ed25519, new Uint8Array(32).fill(byte));
  const [former, next] = [key(1), key(2)];
  const words = keyChange(7, next, former);
  const bytes = Buffer.from(words.buffer);
  expect([words[0], words.length]).toEqual([7, 25]);
  expect(bytes.subarray(4, 36)).toEqual(Buffer.from(next.publicKey));
  const base64 = Buffer.from(next.publicKey).toString('base64');
  const text = Buffer.from(`evenkeel keys v1\nevenkeel/c/unit-1\n7\n${base64}\n`);
  expect(verify(null, text, publicKeyObject(former), bytes.subarray(36))).toBe(true);
});
