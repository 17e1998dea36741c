/**
 * The V8 flag that merges 2 WebAssembly SIMD vectors into one AVX2 vector. It exists only on x64.
 */
export const JOIN_VECTORS_FLAG = '--experimental-wasm-revectorize';

/**
 * Returns how many messages the SIMD hasher should process at once, in a process with these Node
 * flags.
 */
export function lanesWith(execArgv: readonly string[]): 4 | 8 {
  return execArgv.includes(JOIN_VECTORS_FLAG) ? 8 : 4;
}
