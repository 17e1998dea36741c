import assert from 'node:assert/strict';

const NUMBER_BITS = 53;
const SIZES = Array.from({ length: NUMBER_BITS + 1 }, (_, bits) => 2 ** bits);

/**
 * A bit-field layout: the width in bits of each field, listed from the least significant bit up.
 */
export type BitLayout<Field extends string> = Readonly<Record<Field, number>>;

/**
 * Validates a layout of bit fields and returns it. Throws if the fields need more than `bits`
 * together, or one is too wide for a JavaScript number.
 */
export function checkedLayout<Field extends string>(bits: number, layout: BitLayout<Field>) {
  const widths = Object.values<number>(layout);
  assert(widths.reduce((a, b) => a + b) <= bits, `the fields do not fit into ${bits} bits`);
  assert(
    Math.min(...widths) >= 1 && Math.max(...widths) <= NUMBER_BITS,
    'a field is not 1 to 53 bits',
  );
  return layout;
}

export function pack<Field extends string>(
  layout: BitLayout<Field>,
  values: Readonly<Record<NoInfer<Field>, number | bigint | boolean>>,
): bigint {
  let packed = 0n;
  for (const field of (Object.keys(layout) as Field[]).reverse()) {
    const [bits, value] = [BigInt(layout[field]), BigInt(values[field])];
    assert(value >> bits === 0n, `${field} does not fit its bits`);
    packed = (packed << bits) | value;
  }
  return packed;
}

/** Splits a packed integer into the bit fields of `layout`. No field may be wider than 53 bits. */
export function unpack<Field extends string>(
  layout: BitLayout<Field>,
  packed: bigint,
): Record<Field, number> {
  const values = {} as Record<Field, number>;
  // End-of-day processing unpacks every loan, so slice the bigint only once per 53 bits and use
  // number arithmetic within.
  let [cutAt, rest, restBits] = [0, 0, 0];
  for (const field in layout) {
    const bits = layout[field];
    if (bits > restBits) {
      rest = Number(BigInt.asUintN(NUMBER_BITS, packed >> BigInt(cutAt)));
      restBits = NUMBER_BITS;
    }
    const above = Math.floor(rest / SIZES[bits]!);
    values[field] = rest - above * SIZES[bits]!;
    rest = above;
    restBits -= bits;
    cutAt += bits;
  }
  return values;
}
