import { uncompressSync } from 'lz4-napi';

/** `lz4-napi` writes a block behind its plain length, as a little-endian u32. */
const LENGTH_BYTES = 4;

/**
 * Gives null unless `block` is an lz4 block of at most `bytesMax` plain bytes. The library allocates
 * whatever length a block claims, so nothing from a disk or a line may reach it unchecked.
 */
export function decompress(block: Buffer, bytesMax: number): Buffer | null {
  if (block.length < LENGTH_BYTES) return null;
  const length = block.readUInt32LE(0);
  if (length > bytesMax) return null;
  try {
    const plain = uncompressSync(block);
    return plain.length === length ? plain : null;
  } catch {
    return null;
  }
}
