/** Timestamp of the first imported record, in ns: one day before the simulated clocks start. */
const FIRST_IMPORT_NS = 1_767_139_200_000_000_000n;
const STEP_NS = 1_000_000n;

/**
 * Writes the timestamp of the `order`-th imported record to `words[at]`, as 2 words. Timestamps
 * ascend with `order`.
 */
export function putImportTime(order: number, words: Uint32Array, at: number): void {
  const timeNs = FIRST_IMPORT_NS + BigInt(order) * STEP_NS;
  words[at] = Number(timeNs & 0xffff_ffffn);
  words[at + 1] = Number(timeNs >> 32n);
}
