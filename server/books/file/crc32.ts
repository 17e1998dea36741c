/**
 * Lookup tables for slicing-by-8 CRC-32: table k holds the CRC of a byte followed by k zero bytes.
 * They assume a little-endian host.
 */
const TABLES = makeTables();

/**
 * Returns the CRC-32 of `count` words from `offset`, equal to zlib.crc32. For short rows it is
 * about twice as fast, because it needs no view and no native call.
 */
export function crc32OfWords(words: Uint32Array, offset: number, count: number): number {
  const end = offset + count;
  let crc = -1;
  let at = offset;
  for (; at + 1 < end; at += 2) {
    const a = crc ^ words[at]!;
    const b = words[at + 1]!;
    crc =
      TABLES[0x700 | (a & 0xff)]! ^
      TABLES[0x600 | ((a >>> 8) & 0xff)]! ^
      TABLES[0x500 | ((a >>> 16) & 0xff)]! ^
      TABLES[0x400 | (a >>> 24)]! ^
      TABLES[0x300 | (b & 0xff)]! ^
      TABLES[0x200 | ((b >>> 8) & 0xff)]! ^
      TABLES[0x100 | ((b >>> 16) & 0xff)]! ^
      TABLES[b >>> 24]!;
  }
  if (at < end) {
    const a = crc ^ words[at]!;
    crc =
      TABLES[0x300 | (a & 0xff)]! ^
      TABLES[0x200 | ((a >>> 8) & 0xff)]! ^
      TABLES[0x100 | ((a >>> 16) & 0xff)]! ^
      TABLES[a >>> 24]!;
  }
  return ~crc >>> 0;
}

/**
 * Returns the CRC-32 of a few bytes, for which a native call would cost more than the computation.
 */
export function crc32OfBytes(bytes: Uint8Array): number {
  let crc = -1;
  for (let at = 0; at < bytes.length; at++) crc = TABLES[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

function makeTables(): Uint32Array {
  const tables = new Uint32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb8_8320 ^ (crc >>> 1) : crc >>> 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const before = tables[at - 256]!;
    tables[at] = tables[before & 0xff]! ^ (before >>> 8);
  }
  return tables;
}
