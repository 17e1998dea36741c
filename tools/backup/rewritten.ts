// An erasure rewrites a cut's file of notes, which then differs from the signed manifest. Each text that
// is left still fits the signed hash in its record, and a checksum shows that none was lost by damage.
import { hash } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { bytesOf } from '../../ledger/audit/sum-node.ts';
import { HASH_BYTES } from '../../ledger/audit-layout.ts';

const NOTES_FILE = /^unit-\d+\/notes-\d+\.zst$/;
/** The checksum lies in a frame that Zstandard skips. */
const FRAME_HEAD = bytesOf(Uint32Array.of(0x184d_2a50, HASH_BYTES));

export function encodeRewritten(notes: Uint32Array): Buffer {
  return withChecksum(zstdCompressSync(bytesOf(notes)));
}

/** `path` is that of the file within its cut. */
export function isRewritten(path: string, bytes: Buffer): boolean {
  const packed = bytes.subarray(0, -FRAME_HEAD.length - HASH_BYTES);
  return NOTES_FILE.test(path) && bytes.equals(withChecksum(packed));
}

function withChecksum(packed: Buffer): Buffer {
  return Buffer.concat([packed, FRAME_HEAD, hash('sha256', packed, 'buffer')]);
}
