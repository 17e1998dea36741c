import { sign } from 'node:crypto';
import { KEYS_WORDS } from '../layout.ts';
import { toBase64 } from './base64.ts';
import type { SignerKey } from './key.ts';

/** Returns the text that a log's previous key signs to hand over to the next key. */
function keyChangeText({ name, publicKey }: SignerKey, generation: number): string {
  return `evenkeel keys v1\n${name}\n${generation}\n${toBase64(publicKey)}\n`;
}

/**
 * Builds the body of the audit record for a rotation of the log's signing key: the new key's number
 * (`generation`), the public key of `next`, and a signature by `previous`. Both keys are named
 * after the log.
 */
export function keyChange(generation: number, next: SignerKey, previous: SignerKey): Uint32Array {
  const words = new Uint32Array(KEYS_WORDS);
  const text = Buffer.from(keyChangeText(next, generation));
  words[0] = generation;
  const bytes = new Uint8Array(words.buffer, 4);
  bytes.set(next.publicKey);
  bytes.set(sign(null, text, previous.privateKey), next.publicKey.length);
  return words;
}
