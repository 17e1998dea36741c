import { hash } from 'node:crypto';
import { HASH_BYTES } from '../audit-layout.ts';

// RFC 6962 tree hashes, computed one at a time. For large batches, see hasher.ts.

const LEAF = Uint8Array.of(0);
const NODE = Uint8Array.of(1);

export function sha256(...parts: readonly Uint8Array[]): Uint8Array {
  return hash('sha256', Buffer.concat(parts), 'buffer');
}

export function leafHash(entry: Uint8Array): Uint8Array {
  return sha256(LEAF, entry);
}

export function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(NODE, left, right);
}

/**
 * Returns the Merkle root over concatenated hashes, whose number is a power of 2. Digests are taken
 * as strings, because allocating a buffer for each would cost several times as much as the hash.
 */
export function rootOfAll(hashes: Uint8Array): Uint8Array {
  const row = Buffer.from(hashes);
  const message = Buffer.concat([NODE], 1 + 2 * HASH_BYTES);
  for (let bytes = row.length; bytes > HASH_BYTES; bytes /= 2) {
    for (let at = 0; at < bytes; at += 2 * HASH_BYTES) {
      row.copy(message, 1, at, at + 2 * HASH_BYTES);
      row.write(hash('sha256', message, 'binary'), at / 2, 'binary');
    }
  }
  return new Uint8Array(row.subarray(0, HASH_BYTES));
}

export function emptyRoot(): Uint8Array {
  return sha256();
}
