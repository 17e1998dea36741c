/** With this flag V8 joins two vectors of WebAssembly into one of AVX2. Only x64 has the flag. */
export const JOIN_VECTORS_FLAG = '--experimental-wasm-revectorize';

/** Tells how many messages a hasher is to take at once, in a process with these flags. */
export function lanesWith(execArgv: readonly string[]): 4 | 8 {
  return execArgv.includes(JOIN_VECTORS_FLAG) ? 8 : 4;
}
