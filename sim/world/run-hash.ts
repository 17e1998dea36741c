// Hash functions for the run hash, a fingerprint of all events that shows whether two simulations
// were identical.

/** Mixes the low 32 bits of `value` into a 32-bit hash. */
export function mix(hash: number, value: number): number {
  const mixed = Math.imul((hash ^ value) | 0, 0x9e37_79b1);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}

/** Mixes a non-negative safe integer of up to 53 bits into a 32-bit hash. */
export function mixWide(hash: number, value: number): number {
  return mix(mix(hash, value % 0x1_0000_0000), Math.floor(value / 0x1_0000_0000));
}

/** Returns the 32-bit FNV-1a hash of a string. */
export function fnv1a(text: string): number {
  let hash = 0x811c_9dc5;
  for (let i = 0; i < text.length; i += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x0100_0193);
  }
  return hash >>> 0;
}
