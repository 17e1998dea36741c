// Erasing a transfer note rewrites an increment's file of notes, which then differs from the signed
// manifest. Each remaining text still matches the signed hash in its record, and an appended
// checksum shows that none was lost by corruption.
import { hash } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { HASH_BYTES } from '../../ledger/audit-layout.ts';
import { bytesOf } from '../../ledger/words.ts';

const NOTES_FILE = /^unit-\d+\/notes-\d+\.zst$/;
/**
 * Header of the Zstandard skippable frame that is appended to a rewritten file, and holds its
 * SHA-256. Decompression ignores such a frame.
 */
const FRAME_HEADER = bytesOf(Uint32Array.of(0x184d_2a50, HASH_BYTES));

export function encodeRewritten(notes: Uint32Array): Buffer {
  return withChecksum(zstdCompressSync(bytesOf(notes)));
}

/**
 * Whether a backup file holds transfers' remittance texts (notes), was rewritten to erase some, and
 * has a valid appended checksum. Such a file does not match the signed manifest. `path` is relative
 * to the folder of its backup increment.
 */
export function isRewritten(path: string, bytes: Buffer): boolean {
  const packed = bytes.subarray(0, -FRAME_HEADER.length - HASH_BYTES);
  return NOTES_FILE.test(path) && bytes.equals(withChecksum(packed));
}

function withChecksum(packed: Buffer): Buffer {
  return Buffer.concat([packed, FRAME_HEADER, hash('sha256', packed, 'buffer')]);
}
