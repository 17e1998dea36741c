/** Decodes an id or amount from the API's bytes: big-endian, and empty for 0. */
export function decodeU128(bytes: Uint8Array): bigint {
  return bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
}

export function u128Bytes(value: bigint): Uint8Array {
  return Uint8Array.from({ length: 16 }, (_, i) => Number((value >> BigInt(120 - 8 * i)) & 0xffn));
}

/** Formats an id as the command line does: in decimal below 2^64, and otherwise in hex after 0x. */
export function idText(id: bigint): string {
  return id < 2n ** 64n ? `${id}` : `0x${id.toString(16)}`;
}

/**
 * Parses an unsigned integer of up to `bits` bits, in decimal or in hex after 0x. Throws
 * RangeError.
 */
export function parseNumber(text: string, bits = 128): bigint {
  const value = /^(\d+|0x[\da-f]+)$/i.test(text.trim()) ? BigInt(text.trim()) : -1n;
  if (value >= 0n && value < 2n ** BigInt(bits)) return value;
  throw new RangeError(
    `“${text}” is not a whole number below 2^${bits}. Write it in decimal, or in hex after 0x.`,
  );
}
