const PAGE_BYTES = 4_096;

/**
 * Returns copies of the file with the page at `offset` flipped, cut off, zeroed, and replaced by
 * each of `others`.
 */
export function pageDamages(file: Buffer, offset: number, others: readonly Buffer[]): Buffer[] {
  const replaced = [Buffer.alloc(0), ...others].map((other) => {
    const bytes = Buffer.from(file);
    other.copy(bytes.subarray(offset, offset + PAGE_BYTES).fill(0));
    return bytes;
  });
  return [withFlip(file, 8 * offset), file.subarray(0, offset), ...replaced];
}

export function withFlip(file: Buffer, bit: number): Buffer {
  const bytes = Buffer.from(file);
  bytes[bit >> 3]! ^= 1 << (bit & 7);
  return bytes;
}
