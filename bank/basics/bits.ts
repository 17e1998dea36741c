import assert from 'node:assert/strict';

/** Names the fields of some user data from its lowest bit on, each with its number of bits. */
export type Layout<Field extends string> = Readonly<Record<Field, number>>;

export function pack<Field extends string>(
  layout: Layout<Field>,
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

/** No field may have more than 53 bits. */
export function unpack<Field extends string>(
  layout: Layout<Field>,
  packed: bigint,
): Record<Field, number> {
  const values = {} as Record<Field, number>;
  let rest = packed;
  for (const field in layout) {
    values[field] = Number(BigInt.asUintN(layout[field], rest));
    rest >>= BigInt(layout[field]);
  }
  return values;
}
