import { createCipheriv } from 'node:crypto';
import { SALT_BYTES } from '../audit-layout.ts';

/**
 * Returns the salts of `count` leaves from index `first`, SALT_BYTES each. The salt of leaf i is
 * the AES encryption of i, which is block i of the CTR key stream.
 */
export function saltsFrom(key: Uint8Array, first: number, count: number): Uint8Array {
  const counter = Buffer.alloc(SALT_BYTES);
  counter.writeBigUInt64BE(BigInt(first), 8);
  return createCipheriv('aes-256-ctr', key, counter).update(Buffer.alloc(count * SALT_BYTES));
}
