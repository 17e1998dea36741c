import { zstdDecompressSync } from 'node:zlib';
import { CUT_FILE_BYTES_MAX } from '../../ledger/backup/cut.ts';
import { asWords } from '../../server/core/words.ts';
import { changed } from './errors.ts';

/** Gives the words of a block, or of crossings. Throws `backup_changed`, with `name` in its text. */
export function unpack(name: string, bytes: Uint8Array): Uint32Array {
  // The default of 16 KiB takes hundreds of calls for a block, and then a copy of it all.
  const chunkSize = Math.min(CUT_FILE_BYTES_MAX, 1_024 + 8 * bytes.length);
  try {
    return asWords(zstdDecompressSync(bytes, { maxOutputLength: CUT_FILE_BYTES_MAX, chunkSize }));
  } catch (error) {
    throw changed(`${name} can't be unpacked: ${(error as Error).message}`, error);
  }
}
