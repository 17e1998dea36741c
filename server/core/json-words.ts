const WORD_BYTES = 4;

/**
 * Encodes a value as JSON in 32-bit words: the length in bytes, then the zero-padded UTF-8 text.
 * Null encodes as no words.
 */
export function encodeJson(value: object | null): Uint32Array {
  if (value === null) return new Uint32Array(0);
  const text = new TextEncoder().encode(JSON.stringify(value));
  const words = new Uint32Array(1 + Math.ceil(text.length / WORD_BYTES));
  words[0] = text.length;
  new Uint8Array(words.buffer, WORD_BYTES, text.length).set(text);
  return words;
}

/**
 * Reverses `encodeJson`. Throws RangeError, TypeError or SyntaxError on malformed input. The caller
 * must validate the content.
 */
export function decodeJson(words: Uint32Array): unknown {
  if (words.length === 0) return null;
  const bytes = words[0]!;
  if (words.length !== 1 + Math.ceil(bytes / WORD_BYTES)) throw new RangeError('a text is cut off');
  const text = new Uint8Array(words.slice(1).buffer, 0, bytes);
  return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(text));
}
