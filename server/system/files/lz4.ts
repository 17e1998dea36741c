import { uncompressSync } from 'lz4-napi';

/**
 * Size of the prefix in which `lz4-napi` stores a block's uncompressed length, as a little-endian
 * u32.
 */
const LENGTH_BYTES = 4;

/**
 * Decompresses an lz4 block. Returns null if it is invalid, or larger than `bytesMax` uncompressed.
 * The library allocates whatever length a block claims, so data from a disk or the network must go
 * through this check.
 */
export function decompress(block: Buffer, bytesMax: number): Buffer | null {
  if (block.length < LENGTH_BYTES) return null;
  const length = block.readUInt32LE(0);
  if (length > bytesMax) return null;
  try {
    const raw = uncompressSync(block);
    return raw.length === length ? raw : null;
  } catch {
    return null;
  }
}
