/** The result shares the memory of a single part; several parts are copied. */
export function joinWords(parts: readonly Uint32Array[]): Uint8Array {
  const words = parts.length === 1 ? parts[0]! : concat(parts);
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}

/** The result shares the memory of `bytes` if they are aligned; otherwise they are copied. */
export function asWords(bytes: Uint8Array): Uint32Array {
  if (bytes.byteLength % 4 !== 0)
    throw new RangeError(`${bytes.byteLength} bytes are no whole words`);
  if (bytes.byteOffset % 4 === 0) {
    return new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 4);
  }
  // The `slice` of a Buffer is no copy.
  return new Uint32Array(new Uint8Array(bytes).buffer);
}

/** A u64 takes two words, the lower one first. */
export function u64At(words: Uint32Array, offset: number): bigint {
  return (BigInt(words[offset + 1]!) << 32n) | BigInt(words[offset]!);
}

export function putU64(words: Uint32Array, offset: number, value: bigint): void {
  words[offset] = Number(value & 0xffff_ffffn);
  words[offset + 1] = Number(value >> 32n);
}

export function concat(parts: readonly Uint32Array[]): Uint32Array {
  const words = new Uint32Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    words.set(part, at);
    at += part.length;
  }
  return words;
}

/** The u64 must be a safe integer, as sequences are. */
export function safeIntegerAt(words: Uint32Array, offset: number): number {
  return words[offset + 1]! * 0x1_0000_0000 + words[offset]!;
}
