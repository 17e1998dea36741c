// The subset of ASN.1's Distinguished Encoding Rules (X.690) that issuing a certificate needs.

export const DerTag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /**
   * Base of an implicit context-specific tag, which replaces a primitive value's own. Add the
   * field's number.
   */
  implicit: 0x80,
  /** Base of an explicit context-specific tag, which wraps a value. Add the field's number. */
  explicit: 0xa0,
} as const;

export function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const digits = digitsOf(content.length, 256);
  const length = content.length < 0x80 ? digits : [0x80 | digits.length, ...digits];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return element(DerTag.sequence, ...parts);
}

export function objectId(dotted: string): Buffer {
  const [first, second, ...rest] = dotted.split('.').map(Number);
  const bytes = [first! * 40 + second!, ...rest].flatMap((arc) =>
    digitsOf(arc, 128).map((digit, i, all) => (i < all.length - 1 ? digit | 0x80 : digit)),
  );
  return element(DerTag.objectId, Buffer.from(bytes));
}

/**
 * Encodes a time in DER as RFC 5280 requires: with a 2-digit year until 2049, and a 4-digit year
 * afterwards.
 */
export function time(ms: number): Buffer {
  const date = new Date(ms);
  const text = date.toISOString().replace(/[-:T]|\.\d+/g, '');
  return date.getUTCFullYear() < 2050
    ? element(DerTag.utcTime, Buffer.from(text.slice(2)))
    : element(DerTag.generalizedTime, Buffer.from(text));
}

export function contentOf(encoded: Buffer): Buffer {
  const { start, end } = boundsOf(encoded);
  return encoded.subarray(start, end);
}

/**
 * Splits a constructed DER element into its children. It validates nothing, so use it only on bytes
 * that OpenSSL has parsed.
 */
export function childrenOf(encoded: Buffer): Buffer[] {
  const children: Buffer[] = [];
  for (let rest = contentOf(encoded); rest.length > 0;) {
    const { end } = boundsOf(rest);
    children.push(rest.subarray(0, end));
    rest = rest.subarray(end);
  }
  return children;
}

function boundsOf(encoded: Buffer): { start: number; end: number } {
  const first = encoded.readUInt8(1);
  if (first < 0x80) return { start: 2, end: 2 + first };
  const start = 2 + (first & 0x7f);
  return { start, end: start + encoded.readUIntBE(2, first & 0x7f) };
}

function digitsOf(value: number, base: number): number[] {
  return value < base ? [value] : [...digitsOf(Math.floor(value / base), base), value % base];
}
