import { zstdDecompressSync } from 'node:zlib';
import { CUT_FILE_BYTES_MAX } from '../../ledger/backup/cut.ts';
import { asWords } from '../../server/core/words.ts';
import { backupChanged } from './errors.ts';

/**
 * Decompresses a Zstandard file of a backup into 32-bit words. Throws `backup_changed`, with `name`
 * in the message.
 */
export function decompress(name: string, bytes: Uint8Array): Uint32Array {
  // The default of 16 KiB would take hundreds of calls for a block, and then a copy to join them.
  const chunkSize = Math.min(CUT_FILE_BYTES_MAX, 1_024 + 8 * bytes.length);
  try {
    return asWords(zstdDecompressSync(bytes, { maxOutputLength: CUT_FILE_BYTES_MAX, chunkSize }));
  } catch (error) {
    throw backupChanged(`${name} can't be unpacked: ${(error as Error).message}`, error);
  }
}
